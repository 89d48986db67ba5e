/**
 * Errors as clients of this protocol know them.
 */
import type { status as Code } from '@grpc/grpc-js';
import { ProtocolError } from '../../wire/status.ts';

/** An error with the trailers that clients need. */
export class CompatibleError extends ProtocolError {
  readonly trailers: Readonly<Record<string, string>>;

  /** `exception`: the name by which clients recognise it. */
  constructor(code: Code, message: string, exception: string, trailers: Readonly<Record<string, string>>) {
    super(code, message);
    this.trailers = { exception, ...trailers };
  }
}
