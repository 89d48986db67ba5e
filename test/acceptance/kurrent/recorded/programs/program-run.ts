/** What the steps of one run of a program share. */
import { status } from '@grpc/grpc-js';
import type { ClientDuplexStream, StatusObject } from '@grpc/grpc-js';
import { defined } from '../../../../../src/lib/assert.ts';
import type { JsonClient } from '../../../../support/kurrent/json-client.ts';
import { failure, Notation } from './notation.ts';

/**
 * The first member of a step names its operation, and holds the subject: `{ "read": "~s-1" }`. An
 * operation gets that subject and the whole step, and returns the answer or a promise of it.
 */
export type Operations = Readonly<Record<string, (subject: never, step: never) => unknown>>;

/** A subscriber, or a consumer of a persistent subscription. */
export interface Listener {
  readonly call: ClientDuplexStream<object, unknown>;
  /** What has arrived, and no step has taken yet. */
  readonly inbox: unknown[];
  hasEnded: boolean;
}

export class ProgramRun {
  readonly client: JsonClient;
  readonly notation = new Notation();
  /** Ends the calls of the run, and deletes its projections. */
  readonly cleanUp = new AsyncDisposableStack();
  readonly #listeners = new Map<string, Listener>();

  constructor(client: JsonClient) {
    this.client = client;
  }

  /** Collects what `show` makes of each message, and how the call ends. */
  listen<Message>(
    call: ClientDuplexStream<object, Message>,
    show: (message: Message) => unknown[],
    name = 'a',
  ): Listener {
    const listener: Listener = { call, inbox: [], hasEnded: false };
    call.on('data', (message: Message) => listener.inbox.push(...show(message)));
    call.on('error', (error) => listener.inbox.push(failure(error)));
    call.on('status', ({ code }: StatusObject) => {
      if (code === status.OK) listener.inbox.push('ended');
      listener.hasEnded = true;
    });
    this.#listeners.set(name, listener);
    this.cleanUp.defer(() => call.cancel());
    return listener;
  }

  listener(name = 'a'): Listener {
    return defined(this.#listeners.get(name), `the listener ${name}`);
  }
}
