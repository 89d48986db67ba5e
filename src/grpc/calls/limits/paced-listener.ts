/**
 * Lets connections take turns when their messages are handled. Thousands of tiny messages, or a few
 * large ones with many fields, would otherwise be decoded in one turn of the event loop.
 *
 * Order is preserved: the library delivers the next message, or the half-close, only when the call
 * asks for it.
 */
import type { Metadata } from '@grpc/grpc-js';
import type { CallListener } from '../call.ts';
import type { CallSource } from './call-slots.ts';
import type { CallTurns } from './call-turns.ts';

/** The fixed cost of handling a message, as an equivalent number of bytes. */
const MESSAGE_BYTES = 256;
/** A call waits for its turn after this many bytes. They may hold thousands of tiny events. */
const TURN_BYTES = 16 * 1024;

export class PacedListener implements CallListener {
  readonly #call: CallListener & { readonly ended: boolean };
  readonly #turns: CallTurns;
  readonly #caller: CallSource;
  #bytes = 0;

  constructor(call: CallListener & { readonly ended: boolean }, turns: CallTurns, caller: CallSource) {
    this.#call = call;
    this.#turns = turns;
    this.#caller = caller;
  }

  onReceiveMetadata(metadata: Metadata): void {
    this.#call.onReceiveMetadata(metadata);
  }

  onReceiveMessage(message: Uint8Array): void {
    this.#bytes += MESSAGE_BYTES + message.length;
    if (this.#bytes < TURN_BYTES) {
      this.#call.onReceiveMessage(message);
      return;
    }
    this.#bytes = 0;
    this.#turns.run(this.#caller, () => {
      if (!this.#call.ended) this.#call.onReceiveMessage(message);
    });
  }

  onReceiveHalfClose(): void {
    this.#call.onReceiveHalfClose();
  }

  onCancel(): void {
    this.#call.onCancel();
  }
}
