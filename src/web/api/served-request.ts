/**
 * A request that has found its route, as the kinds of answers see it. Types only.
 */
import type { Parameters } from './parameters.ts';
import type { PayloadOptions } from '../json/payload.ts';
import type { CallParts, Exchange } from './http-call.ts';
import type { ApiRoute } from './routes.ts';

export interface ServedRequest extends Exchange, PayloadOptions {
  readonly route: ApiRoute;
  readonly parameters: Parameters;
  /** Calls the method with this path. Rejects with its failure. */
  call(path: string, parts: CallParts): Promise<void>;
  /** Aborts `signal`, because the answer is complete. */
  finish(): void;
  /** Lifts the deadline, for an answer that has begun and has no end. */
  keepOpen(): void;
}
