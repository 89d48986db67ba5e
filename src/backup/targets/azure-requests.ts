/**
 * Explains the errors of requests to Azure Blob Storage.
 *
 * Invariant: no error of the SDK leaves this file, not even as a cause. It holds the request, whose
 * URL may have a SAS token, and it may quote the page of a proxy that repeats that URL.
 */
import { BackupError } from '../backup-error.ts';
import { repeatedRequests } from './requests.ts';
import type { Ask, Explanation } from './requests.ts';
import type { TargetOptions } from './target.ts';

/** `code` is that of the system, the SDK or Azure. */
interface SdkError extends Error {
  readonly code?: string;
  readonly statusCode?: number;
  readonly response?: { readonly headers: { get(name: string): string | undefined } };
  readonly details?: { readonly authenticationErrorDetail?: string };
}

const ADVICE: readonly (readonly [RegExp, BackupError['code'], string])[] = [
  [
    /NotFound$|^ContainerBeingDeleted$/,
    'INVALID_ARGUMENT',
    'check the names of the account and the container, and that the endpoint belongs to the account, or create the container',
  ],
  [
    /^Blob(Archived|BeingRehydrated)$/,
    'PERMISSION_DENIED',
    'rehydrate the blobs, and remove the lifecycle rule that moves them to the archive tier',
  ],
  [/^BlobImmutable/, 'PERMISSION_DENIED', 'an archive needs a container in which blobs can be removed'],
  [
    /^Authorization(Failure|SourceIPMismatch)$/,
    'PERMISSION_DENIED',
    "check the account's network rules, and the scope of SOURCE",
  ],
  [/^Authorization/, 'PERMISSION_DENIED', 'check that SOURCE may list, read, write and delete blobs'],
  [/Authentication/, 'PERMISSION_DENIED', "check SOURCE, and this machine's clock"],
  [/^Md5Mismatch$/, 'UNAVAILABLE', 'the upload was altered in transit, for example by a proxy'],
];

/** Returns the code with which Azure has refused a request, if it has. */
export function azureCode(error: unknown): string | undefined {
  return (error as SdkError).response?.headers.get('x-ms-error-code');
}

/** Returns the function that sends requests. `url` and `source` are used in messages. */
export function azureRequests(url: string, source: string, options: TargetOptions): Ask {
  const ask = repeatedRequests(url, options, (error) => explain(error as SdkError, source));
  return (operation, bytes, send) =>
    ask(operation, bytes, send).catch((error: unknown) => {
      throw error instanceof BackupError
        ? new BackupError(error.code, error.message.replace(/sig=\S+/g, 'sig=…'))
        : error;
    });
}

function explain(error: SdkError, source: string): Explanation {
  if (error instanceof BackupError) return [error.code, error.message];
  const { statusCode: status, details } = error;
  // Further lines have the id and the time of the request.
  const [message = ''] = error.message.split('\n');
  if (error.name === 'AbortError') return ['UNAVAILABLE', 'the connection ended in the middle of the answer'];
  if (status === undefined) return ['UNAVAILABLE', message || (error.code ?? error.name)];
  const code = azureCode(error);
  if (code === undefined) {
    return [
      kindOf(status),
      `the answer has status ${status} and is not Azure's, so it may be from a proxy or another server`,
    ];
  }
  // Only the details tell an expired token from a wrong one. Others repeat the whole request.
  const detail = /^.*(time frame|expiry time|too old|did not match)/.exec(
    details?.authenticationErrorDetail ?? '',
  )?.[0];
  const answer = `Azure answered ${status} (${code}: ${detail ?? message})`;
  const known = ADVICE.find(([codes]) => codes.test(code));
  return known === undefined
    ? [kindOf(status), answer]
    : [known[1], `${answer}; ${known[2].replace('SOURCE', source)}`];
}

/** Azure throttles with 500 and 503. A success that fails has a body that was cut or altered. */
function kindOf(status: number): BackupError['code'] {
  if (status < 300 || status === 408 || status === 429 || (status >= 500 && status !== 501)) return 'UNAVAILABLE';
  return [401, 403, 407].includes(status) ? 'PERMISSION_DENIED' : 'INVALID_ARGUMENT';
}
