/**
 * Names of our headers and trailers, and of the standard ones that we read. Source of the latter:
 * gRPC documentation, "Error handling".
 */

/** `true`: only the leader may answer. Followers refuse with NOT_LEADER instead of forwarding. */
export const REQUIRE_LEADER = 'graveyar-require-leader';

/** `true`: a member has forwarded this call. It must not be forwarded again. */
export const FORWARDED = 'graveyar-forwarded';

/** The address of the client whose call a member has forwarded. */
export const CLIENT = 'graveyar-client';

/** The library of that client. */
export const LIBRARY = 'graveyar-library';

/** The addresses from which proxies got the call, separated by commas. The nearest is last. */
export const FORWARDED_FOR = 'x-forwarded-for';

/** The client's library. */
export const USER_AGENT = 'user-agent';

/** `Basic` with a user and a password, or `Bearer` with a token, as in HTTP. */
export const AUTHORIZATION = 'authorization';

/** A serialized google.rpc.Status with details of type {@link ERROR_INFO_TYPE}. */
export const STATUS_DETAILS = 'grpc-status-details-bin';

/** A health check of this service, with a cluster's id appended, passes only at its members. */
export const CLUSTER_SERVICE = 'graveyar.cluster/';

/** The type of our details in a google.rpc.Status. */
export const ERROR_INFO_TYPE = 'type.googleapis.com/graveyar.v1.ErrorInfo';
