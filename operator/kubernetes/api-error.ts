/**
 * The error of a failed call to the API server, with one code for each case that callers
 * distinguish.
 */

/**
 * NOT_FOUND: no such object.
 * ALREADY_EXISTS: the name is taken.
 * CONFLICT: a precondition (uid, resourceVersion) failed.
 * GONE: the resourceVersion or continue token is too old; list again.
 * FORBIDDEN, UNAUTHORIZED: no permission.
 * INVALID: the object violates its schema.
 * UNAVAILABLE: no response, overload or a server error; a write may have taken effect.
 * DEADLINE: no response in time; a write may have taken effect.
 */
export type ApiErrorCode =
  | 'NOT_FOUND'
  | 'ALREADY_EXISTS'
  | 'CONFLICT'
  | 'GONE'
  | 'FORBIDDEN'
  | 'UNAUTHORIZED'
  | 'INVALID'
  | 'UNAVAILABLE'
  | 'DEADLINE';

/** The fields of the API's `Status` that are read here. */
export interface ApiStatus {
  readonly kind?: string;
  readonly code?: number;
  readonly reason?: string;
  readonly message?: string;
  readonly details?: {
    readonly retryAfterSeconds?: number;
    readonly causes?: readonly { readonly field?: string }[] | null;
  };
}

/** A call to the API server failed. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly code: ApiErrorCode;
  /** The delay that the API server asks for, or null if it asks for none. */
  readonly retryAfterMillis: number | null;

  constructor(code: ApiErrorCode, message: string, retryAfterMillis: number | null = null, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.retryAfterMillis = retryAfterMillis;
  }

  /** The same call may succeed later without any change. */
  get retryable(): boolean {
    return this.code === 'UNAVAILABLE' || this.code === 'DEADLINE';
  }
}

/** Returns whether the error is an {@link ApiError} with one of these codes. */
export function isApiError(error: unknown, ...codes: readonly ApiErrorCode[]): error is ApiError {
  return error instanceof ApiError && codes.includes(error.code);
}

/** Translates an unsuccessful response. `what` names the call. `body` is a Status or any text. */
export function errorFromAnswer(what: string, httpStatus: number, body: string, retryAfter?: string): ApiError {
  const status = parseStatus(body);
  const reason = status?.message ?? (body.trim() === '' ? 'no reason given' : body.trim().slice(0, 500));
  return errorFromStatus(what, { code: httpStatus, ...status, message: reason }, retryAfter);
}

/** Translates a Status, which can also arrive as a watch event. */
export function errorFromStatus(what: string, status: ApiStatus, retryAfter?: string): ApiError {
  const { code = 500, reason = '', message = 'no reason given', details } = status;
  const seconds = details?.retryAfterSeconds ?? (/^\d{1,6}$/.test(retryAfter ?? '') ? Number(retryAfter) : null);
  return new ApiError(
    isOtherObject(status) ? 'CONFLICT' : codeOf(code, reason),
    `${what}: ${message} (${code}${reason === '' ? '' : ` ${reason}`})`,
    seconds === null ? null : seconds * 1000,
  );
}

/**
 * A patch with the uid of a replaced object. The API server reports it as a forbidden change of the
 * uid.
 */
function isOtherObject({ code, details }: ApiStatus): boolean {
  return code === 422 && details?.causes?.some(({ field }) => field === 'metadata.uid') === true;
}

function codeOf(httpStatus: number, reason: string): ApiErrorCode {
  if (httpStatus === 409) return reason === 'AlreadyExists' ? 'ALREADY_EXISTS' : 'CONFLICT';
  if (httpStatus === 429 || httpStatus === 408) return 'UNAVAILABLE';
  const codes: Readonly<Record<number, ApiErrorCode>> = {
    401: 'UNAUTHORIZED',
    403: 'FORBIDDEN',
    404: 'NOT_FOUND',
    410: 'GONE',
  };
  return codes[httpStatus] ?? (httpStatus >= 500 ? 'UNAVAILABLE' : 'INVALID');
}

function parseStatus(body: string): ApiStatus | null {
  try {
    const status = JSON.parse(body) as ApiStatus | null;
    return status?.kind === 'Status' ? status : null;
  } catch {
    return null;
  }
}
