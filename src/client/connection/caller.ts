/**
 * Makes calls to the endpoint that {@link Endpoints} chooses, with deadline and abort signal, and
 * retries unary calls when that is safe.
 *
 * Invariant: a call is retried only after an error that allows it
 * ({@link GraveyarError.retryable}), and never after its deadline.
 */
import type { Client, ClientDuplexStream } from '@grpc/grpc-js';
import { waitAtMost, withAnySignal } from '../../lib/flow/deadline.ts';
import { ClusterService, ListMembersResponse } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { CallOptions, ClientSettings } from '../client-options.ts';
import type { Endpoints, CallPurpose } from './endpoints.ts';
import { CALL_KEYS, checkOptions } from '../arguments.ts';
import type { OnlyCall } from '../arguments.ts';
import { callMetadata } from './call-metadata.ts';
import { connectFailure, deadlinePassed } from './connect-failure.ts';
import { ClusterCheck } from './members/cluster-check.ts';
import { MemberDiscovery } from './members/discovery.ts';
import type { DiscoveryOutcome } from './members/discovery.ts';
import { ReadyReaders } from './members/ready-readers.ts';
import { errorFromCall } from '../error-from-status.ts';
import {
  DeadlineExceededError,
  GraveyarError,
  NotLeaderError,
  UnauthenticatedError,
  UnavailableError,
} from '../errors.ts';
import { waitFor } from './pause.ts';
import { afterDoubt, isRedirect, CallRetries } from './retries.ts';
import { deadlineForGrpc } from '../../wire/call-deadline.ts';
import { NotConnected } from '../../wire/connection.ts';
import type { Connection } from '../../wire/connection.ts';
import { asBuffer } from '../../wire/request-reader.ts';
import { callOnce, identity } from '../../wire/unary-call.ts';
import { SharedAppends } from '../append/shared-appends.ts';
import type { AppendMethod, Written } from '../append/shared-appends.ts';
import { SharedLoads } from '../read/shared-loads.ts';
import type { LoadAttempt } from '../read/shared-loads.ts';
import type { LoadedResponse } from '../../wire/lists/loads.ts';

/** Timeout of the call that lists the members. */
const LEARN_MILLIS = 5_000;
/**
 * Timeout of the call that checks the cluster id of a new connection. Other calls wait for its
 * answer.
 */
const CHECK_MILLIS = 2_000;

/**
 * How long a call waits for one connection while there are other addresses. Longer than connecting
 * takes once the name is resolved. The attempt continues for later calls.
 */
const CONNECT_WAIT_MILLIS = 5_000;
/** How long a call waits for a lookup, if a member that has answered before may forward it. */
const LOOKUP_WAIT_MILLIS = 1_000;
const nothing = (): void => undefined;

/** A unary method of a generated service, such as `AccessService.removeUser`. */
export interface UnaryMethodDefinition<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Uint8Array;
  readonly responseDeserialize: (answer: Buffer) => Response;
}

type Attempt<T> = (client: Client, request: Uint8Array, deadline: number, authorization: string | null) => Promise<T>;

/** An open bidirectional call. */
export type DuplexCall = ClientDuplexStream<Buffer, Buffer>;

/** A bidirectional call, and a function that converts its error. */
export interface OpenedCall {
  readonly call: DuplexCall;
  readonly failed: (error: unknown) => Error;
}

/** Makes the calls of one client. */
export class RpcCaller {
  readonly settings: ClientSettings;
  readonly #endpoints: Endpoints;
  readonly #discovery: MemberDiscovery | null;
  readonly #check: ClusterCheck;
  readonly #readers: ReadyReaders;
  readonly #appends: SharedAppends;
  readonly #loads: SharedLoads;

  constructor(endpoints: Endpoints, settings: ClientSettings) {
    this.#endpoints = endpoints;
    this.settings = settings;
    const listsMembers = endpoints.discovers || endpoints.needsClusterId;
    this.#discovery = listsMembers ? new MemberDiscovery(settings.clock, (member) => this.#learn(member)) : null;
    this.#check = new ClusterCheck(endpoints);
    this.#readers = new ReadyReaders(endpoints, settings.clock, (member) =>
      this.#connected(member, Infinity, undefined),
    );
    this.#appends = new SharedAppends(settings.clock);
    this.#loads = new SharedLoads(settings.clock);
  }

  /**
   * Makes a unary call and returns its answer. Rejects with a GraveyarError, or with the signal's
   * reason. `onDoubt` is called before a retry if an earlier attempt may have taken effect.
   */
  call<Request extends object, Response, Options extends CallOptions>(
    method: UnaryMethodDefinition<Request, Response>,
    message: NoInfer<Request>,
    options: OnlyCall<Options>,
    purpose: CallPurpose = 'read',
    onDoubt?: () => void,
  ): Promise<Response> {
    const encode = (): Uint8Array => {
      checkOptions(options as CallOptions, CALL_KEYS);
      return method.requestSerialize(message);
    };
    const attempt: Attempt<Response> = async (client, request, deadline, authorization) => {
      const metadata = callMetadata(purpose === 'append' && this.#endpoints.requiresLeader, authorization);
      const answer = await callOnce(client, method.path, request, metadata, this.#forGrpc(deadline), options.signal);
      return method.responseDeserialize(answer);
    };
    return this.#repeat(encode, options, purpose, attempt, onDoubt);
  }

  /** Like {@link call}, but concurrent appends share a call, and `encode` checks the options. */
  append<Result extends Written>(
    kind: AppendMethod<Result>,
    encode: () => Uint8Array,
    options: CallOptions,
  ): Promise<Result> {
    return this.#repeat(encode, options, 'append', (client, request, deadline, authorization) => {
      const { requiresLeader } = this.#endpoints;
      const { signal } = options;
      return this.#appends.append(client, kind, request, { requiresLeader, authorization, deadline, signal });
    });
  }

  async #repeat<T>(
    encode: () => Uint8Array,
    options: CallOptions,
    purpose: CallPurpose,
    attempt: Attempt<T>,
    onDoubt?: () => void,
  ): Promise<T> {
    const request = encode();
    const { signal, deadlineMillis = this.settings.deadlineMillis } = options;
    const deadline = this.#now() + deadlineMillis;
    let retries: CallRetries | null = null;
    let route = purpose;
    for (;;) {
      signal?.throwIfAborted();
      const connection = this.#next(route, retries);
      const given = this.#authorizationFor(connection, deadline, signal, retries?.doubt);
      const authorization = given instanceof Promise ? await given : given;
      try {
        if (route === 'read' && this.#readers.isDoubtful(connection)) {
          await this.#connected(connection, deadline, signal);
          // The next round chooses the member that is ready.
          if ((await this.#readers.find(connection, deadline, signal)) !== connection) continue;
        }
        const client = this.#check.ready(connection, purpose) ?? (await this.#connected(connection, deadline, signal));
        signal?.throwIfAborted();
        const answer = await attempt(client, request, deadline, authorization);
        this.#answered(connection);
        return answer;
      } catch (error) {
        signal?.throwIfAborted();
        const failure = this.#failed(connection, error);
        // A follower cannot forward the calls of a user whom only a certificate identifies.
        route = isRedirect(failure) ? 'append' : purpose;
        retries ??= new CallRetries(this.settings, deadline);
        if (purpose === 'append' && connectFailure(error) === null) retries.reached(failure);
        await retries.after(failure, this.mayTryAgain(failure), signal);
        if (retries.doubt !== null) onDoubt?.();
      }
    }
  }

  #next(purpose: CallPurpose, retries: CallRetries | null): Connection {
    try {
      return purpose === 'read' ? this.reader() : this.#endpoints.next(purpose);
    } catch (error) {
      throw afterDoubt(error as Error, retries?.doubt ?? null);
    }
  }

  /** Returns the connection to the member that gets the next read. */
  reader(): Connection {
    return this.#readers.choose(this.#endpoints.next('read'));
  }

  /**
   * Tries once to read in one piece, on a call that concurrent reads share. If the result is null,
   * the caller must use {@link stream}, which also connects. Both methods reject with the same
   * errors.
   */
  async load(connection: Connection, attempt: LoadAttempt): Promise<LoadedResponse> {
    const { signal } = attempt;
    const client = this.#check.ready(connection, 'read');
    if (client === null || this.#readers.isDoubtful(connection) || !this.#loads.isShared(client, attempt)) return null;
    const given = this.#authorizationFor(connection, Infinity, signal);
    const authorization = given instanceof Promise ? await given : given;
    signal?.throwIfAborted();
    if (connection.ready !== client) return null;
    try {
      const loaded = await this.#loads.load(client, attempt, authorization);
      if (loaded !== null) this.#answered(connection);
      return loaded;
    } catch (error) {
      this.#blame(connection, signal);
      signal?.throwIfAborted();
      throw this.#failed(connection, error);
    }
  }

  /**
   * Makes a server-streaming call once, without retries, and yields its messages. Pull-based: the
   * server buffers what is not read yet, except for a few messages. Rejects like {@link call};
   * ending the iteration cancels the call. A signal whose reason is a DeadlineExceededError marks
   * the member as too slow.
   */
  async *stream(
    path: string,
    request: Uint8Array,
    options: CallOptions,
    chosen?: Connection,
  ): AsyncGenerator<Buffer, void, undefined> {
    checkOptions(options, CALL_KEYS);
    const { signal, deadlineMillis } = options;
    signal?.throwIfAborted();
    let connection = this.#endpoints.next('read', chosen ?? this.reader());
    const deadline = deadlineMillis === undefined ? Infinity : this.#now() + deadlineMillis;
    if (this.#readers.isDoubtful(connection)) {
      await this.#connectedOrFailed(connection, deadline, signal);
      connection = await this.#readers.find(connection, deadline, signal);
    }
    const authorization = await this.#authorizationFor(connection, deadline, signal);
    const client =
      this.#check.ready(connection, 'read') ?? (await this.#connectedOrFailed(connection, deadline, signal));
    const limit = { deadline: this.#forGrpc(deadline) };
    const metadata = callMetadata(false, authorization);
    signal?.throwIfAborted();
    const call = client.makeServerStreamRequest(path, identity, identity, asBuffer(request), metadata, limit);
    // A cancelled call emits one more error, after the iteration has stopped listening.
    call.on('error', nothing);
    const cancel = (): void => {
      call.cancel();
    };
    signal?.addEventListener('abort', cancel, { once: true });
    let isAnswered = false;
    try {
      for await (const message of call) {
        isAnswered = true;
        this.#answered(connection);
        yield message as Buffer;
      }
      // A read without events has no message.
      if (!isAnswered) this.#answered(connection);
    } catch (error) {
      if (!isAnswered) this.#blame(connection, signal);
      signal?.throwIfAborted();
      throw this.#failed(connection, error);
    } finally {
      signal?.removeEventListener('abort', cancel);
      call.cancel();
    }
  }

  /**
   * Opens a bidirectional call to the leader, once there is a connection. `failed` converts the
   * call's error and chooses the next endpoint. Rejects when there is no connection.
   */
  async duplex(path: string): Promise<OpenedCall> {
    const connection = this.#endpoints.next('append');
    const authorization = await this.#authorizationFor(connection, Infinity, undefined);
    const client =
      this.#check.ready(connection, 'append') ?? (await this.#connectedOrFailed(connection, Infinity, undefined));
    const metadata = callMetadata(this.#endpoints.requiresLeader, authorization);
    const call = client.makeBidiStreamRequest(path, identity, identity, metadata, {});
    call.on('data', () => {
      this.#answered(connection);
    });
    return { call, failed: (error) => this.#failed(connection, error) };
  }

  /** Whether the same call may be retried after this error, with a chance to succeed. */
  mayTryAgain(error: unknown): boolean {
    return error instanceof GraveyarError && error.retryable && !this.#endpoints.givenUp;
  }

  #answered(connection: Connection): void {
    connection.answered();
    if (connection.address === this.#check.namedLeader) this.#check.namedLeader = null;
    this.#endpoints.answered(connection);
    this.#discovery?.answered(connection);
  }

  /**
   * Asks a member for the list of members. Never rejects: without an answer, the client keeps the
   * addresses it has.
   */
  async #learn(connection: Connection, millis = LEARN_MILLIS): Promise<DiscoveryOutcome> {
    const client = connection.ready;
    if (client === null) return 'impossible';
    const { path } = ClusterService.listMembers;
    const deadline = this.#now() + millis;
    try {
      const metadata = callMetadata(false, await this.#authorizationFor(connection, deadline, undefined));
      const answer = await callOnce(client, path, new Uint8Array(0), metadata, this.#forGrpc(deadline), undefined);
      const { members, clusterId } = ListMembersResponse.decode(answer);
      if (!this.#check.accepts(connection, client, clusterId)) return 'impossible';
      const addresses = members.map(({ clientAddress }) => clientAddress);
      this.#endpoints.learn(addresses, connection);
      // A new cluster does not know the addresses of all its members yet.
      return addresses.length === 0 || addresses.includes('') ? 'incomplete' : 'complete';
    } catch (error) {
      return errorFromCall(error) instanceof UnauthenticatedError ? 'impossible' : 'incomplete';
    }
  }

  /** Converts a failure into the caller's error, and chooses the next endpoint. */
  #failed(connection: Connection, error: unknown): Error {
    const failure = errorFromCall(error);
    if (failure instanceof UnavailableError || failure instanceof DeadlineExceededError)
      this.#readers.doubt(connection);
    this.#check.namedLeader = failure instanceof NotLeaderError ? failure.endpoint : null;
    const reason = connectFailure(error);
    if (reason !== null) return this.#endpoints.unreachable(connection, reason, failure);
    // Only the deadline ends a call without any answer. Every other error came from the member.
    if (failure instanceof DeadlineExceededError && deadlinePassed(error)) {
      this.#endpoints.failed(connection, failure);
      return new DeadlineExceededError(`no answer from ${connection.address} within the deadline`, false, {
        cause: error,
      });
    }
    this.#endpoints.answered(connection);
    // A client may get nothing but refusals for a long time, such as STREAM_NOT_FOUND.
    const isServed = !(failure instanceof UnavailableError || failure instanceof UnauthenticatedError);
    if (isServed) this.#discovery?.answered(connection);
    else if (failure.code === 'NOT_SERVING') this.#discovery?.refused(connection);
    this.#endpoints.failed(connection, failure);
    if (failure instanceof GraveyarError && failure.code === 'UNIMPLEMENTED') {
      failure.message += ` (asked ${connection.address}; "graveyar cluster status" shows the version of each member)`;
    }
    return failure;
  }

  /**
   * The gRPC client of a connection, once it is connected. Rejects with NotConnected, with
   * DeadlineExceededError or with the signal's reason.
   */
  #connected(connection: Connection, deadline: number, signal: AbortSignal | undefined): Promise<Client> {
    const left = deadline - this.#now();
    const isLast = left <= CONNECT_WAIT_MILLIS || this.#endpoints.isOnly(connection);
    const late = (): Error => {
      const cause = new NotConnected(connection.pendingReason);
      return isLast ? new DeadlineExceededError('no connection within the deadline', false, { cause }) : cause;
    };
    const millis = isLast ? left : CONNECT_WAIT_MILLIS;
    return waitFor(() => this.#open(connection), this.settings.clock, millis, signal, late);
  }

  /**
   * Opens the connection, and chooses the next endpoint if that fails. The call may have ended by
   * then, but the next one must not try the same address again.
   */
  async #open(connection: Connection): Promise<Client> {
    try {
      const opened = this.#check.open(connection, () => this.#learn(connection, CHECK_MILLIS));
      await waitAtMost(this.settings.clock, LOOKUP_WAIT_MILLIS, opened);
      if (connection.isResolving && this.#endpoints.hasDetour(connection))
        throw new NotConnected(connection.pendingReason);
      return await opened;
    } catch (error) {
      this.#failed(connection, error);
      throw error;
    }
  }

  async #connectedOrFailed(connection: Connection, deadline: number, signal: AbortSignal | undefined): Promise<Client> {
    try {
      return await this.#connected(connection, deadline, signal);
    } catch (error) {
      this.#blame(connection, signal);
      signal?.throwIfAborted();
      throw this.#failed(connection, error);
    }
  }

  /** A caller ran out of time before this member answered: another one may be faster. */
  #blame(connection: Connection, signal: AbortSignal | undefined): void {
    const reason: unknown = signal?.reason;
    if (reason instanceof DeadlineExceededError) this.#endpoints.failed(connection, reason);
  }

  /**
   * The header `authorization` for a call over this connection; null: none. Get it before the gRPC
   * client, which may be closed or replaced meanwhile. Rejects with what the application's function
   * throws, with DeadlineExceededError, with CLOSED or with the signal's reason. `doubt` is the
   * failure of an earlier attempt that may have taken effect.
   */
  #authorizationFor(
    { address }: Connection,
    deadline: number,
    signal: AbortSignal | undefined,
    doubt: Error | null = null,
  ): string | null | Promise<string> {
    const header = this.settings.authorization?.headerFor(address) ?? null;
    if (!(header instanceof Promise)) return header;
    const late = (): Error => new DeadlineExceededError('no credentials within the deadline');
    const { closed } = this.#endpoints;
    return withAnySignal(signal === undefined ? [closed] : [signal, closed], (either) =>
      waitFor(() => header, this.settings.clock, deadline - this.#now(), either, late),
    ).catch((error: unknown) => {
      throw afterDoubt(error as Error, doubt);
    });
  }

  #forGrpc(deadline: number): number {
    return deadlineForGrpc(this.settings.clock, deadline);
  }

  #now(): number {
    return this.settings.clock.monotonicMillis();
  }
}
