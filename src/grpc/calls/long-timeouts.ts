/**
 * Handles timeouts of 25 days and more, which clients set to mean "no limit". grpc-js truncates
 * them to 32 bits, and its timer fires at once. The server removes such a timeout from the call;
 * the client still enforces it.
 */
import { LONGEST_CALL_MILLIS } from '../../wire/call-deadline.ts';

const HEADER = 'grpc-timeout';
/** Milliseconds of each unit. Source: gRPC over HTTP/2, "Timeout". */
const UNITS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/** Headers of an HTTP/2 request, as Node gives them. */
export type Headers = Record<string, string | string[] | undefined>;

/** Removes the timeout from `headers` when it is too long for a timer. */
export function dropLongTimeout(headers: Headers): void {
  const [, amount, unit = ''] = /^(\d{1,8})([HMSmun])$/.exec(String(headers[HEADER])) ?? [];
  // eslint-disable-next-line @typescript-eslint/no-dynamic-delete -- the library reads what is there
  if (amount !== undefined && Number(amount) * (UNITS[unit] ?? 0) > LONGEST_CALL_MILLIS) delete headers[HEADER];
}
