/**
 * Explains the errors of requests to S3.
 */
import { errorMessage } from '../../lib/error-message.ts';
import { repeatedRequests } from './requests.ts';
import type { Ask, Explanation } from './requests.ts';
import type { TargetOptions } from './target.ts';

/** These errors have the status 400, but they arise in transit, so a retry may help. */
const PASSING = /^(BadDigest|InvalidDigest|IncompleteBody|RequestTimeout|\w*SHA256Mismatch|ExpiredToken)$/;
const WRONG_KEYS = /^(InvalidAccessKeyId|SignatureDoesNotMatch|InvalidSecurity|InvalidToken)$/;
const KEYS = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';

/** `code` is that of the system, and `Code` that of the provider. */
interface SdkError extends Error {
  readonly code?: string;
  readonly Code?: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
}

/** Returns the function that sends requests. `url` and `bucket` are used in messages. */
export function s3Requests(url: string, bucket: string, options: TargetOptions): Ask {
  return repeatedRequests(url, options, (error) => explain(error, bucket));
}

function explain(error: unknown, bucket: string): Explanation {
  const { name, code, $metadata } = error as SdkError;
  const status = $metadata?.httpStatusCode ?? 0;
  const message = errorMessage(error) || (code ?? name);
  if (name === 'NoSuchBucket') {
    return ['INVALID_ARGUMENT', `the bucket ${bucket} does not exist; check its name and the endpoint, or create it`];
  }
  if (name === 'CredentialsProviderError') {
    return ['PERMISSION_DENIED', `no credentials were found (${message}); set ${KEYS}, AWS_PROFILE, or a role`];
  }
  if (message === 'Region is missing') return ['INVALID_ARGUMENT', 'no region is set; add ?region= or set AWS_REGION'];
  if (name === 'RequestTimeTooSkewed') return ['UNAVAILABLE', "this machine's clock differs from the provider's"];
  return status < 300 ? ['UNAVAILABLE', message] : explainAnswer(error as SdkError, status, message);
}

function explainAnswer({ name, Code }: SdkError, status: number, message: string): Explanation {
  // The SDK keeps the provider's code. Without one, its message is about parsing the answer.
  const answer =
    Code === undefined
      ? `the answer has status ${status} and no S3 error code, so it may be from a proxy or another server`
      : `the provider answered ${status} (${name}: ${message.split('\n')[0] ?? ''})`;
  if (name === 'InvalidObjectState') {
    const advice =
      "restore the archive's objects at the provider, and remove the lifecycle rule that moves them to cold storage";
    return ['PERMISSION_DENIED', `the object is in cold storage: ${answer}; ${advice}`];
  }
  if (WRONG_KEYS.test(name)) {
    return ['PERMISSION_DENIED', `the credentials were refused: ${answer}; check ${KEYS} or the role`];
  }
  if ([401, 403, 407].includes(status)) {
    const rights = /\bkms\b/i.test(message) ? "use the bucket's KMS key" : 'list, get, put and delete objects';
    return [
      'PERMISSION_DENIED',
      name === 'AccessDenied' ? `${answer}; check that the credentials may ${rights}` : answer,
    ];
  }
  const isPassing = (status >= 500 && status !== 501) || [408, 409, 429].includes(status) || PASSING.test(name);
  if (isPassing) return ['UNAVAILABLE', answer];
  const isMisdirected = Code === undefined || /Redirect|AuthorizationHeader|Location|Region/.test(name);
  return ['INVALID_ARGUMENT', isMisdirected ? `${answer}; check the endpoint and the region` : answer];
}
