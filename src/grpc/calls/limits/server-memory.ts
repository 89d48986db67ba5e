/**
 * The memory that a server gives to its calls.
 */
import { limits } from '../../../domain/limits.ts';
import { ByteBudget } from '../../../lib/flow/byte-budget.ts';

/** The memory limits of calls. */
export interface ServerMemory {
  /** For requests, from their first bytes until their calls end. */
  readonly requests: ByteBudget;
  /** For responses that clients have not received yet. Reads wait for this budget too. */
  readonly responses: ByteBudget;
  /** The largest request, at most `limits.requestBytes`. */
  readonly requestBytesMax: number;
  /** The maximum number of calls at once. */
  readonly callsMax: number;
  /** For data that wide HTTP/2 windows let clients send ahead. Default 0: no window is wide. */
  readonly uploadWindowBytes?: number;
}

/** For a server without a memory plan. */
export function defaultMemory(): ServerMemory {
  const GiB = 1024 ** 3;
  return {
    requests: new ByteBudget('requests', GiB),
    responses: new ByteBudget('responses', GiB),
    requestBytesMax: limits.requestBytes,
    callsMax: 100_000,
    uploadWindowBytes: GiB / 16,
  };
}
