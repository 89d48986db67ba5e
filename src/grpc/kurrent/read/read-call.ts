/**
 * Read: a stream of messages with one event each. The events of a batch are sent together, and the
 * next batch is read while the client receives them. So a slow client uses bounded memory.
 */
import { notServing } from '../../../domain/errors.ts';
import type { GroupsOf } from '../../access/groups-for-calls.ts';
import type { CallContext } from '../../calls/call-context.ts';
import { ServerCall } from '../../calls/server-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { VIEW_PREFIX } from '../consumer-groups/group-view.ts';
import { viewAnswers } from '../consumer-groups/view-answers.ts';
import { checkLeader } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { warnOfUnsupportedStream, warnOfLinkFilter } from '../compatibility-warnings.ts';
import type { Answers } from './event-answers.ts';
import { readAnswers } from './finite-read.ts';
import { LostCheckpoints } from './lost-checkpoints.ts';
import { readReadRequest } from './read-request.ts';
import type { ReadRequest } from './read-request.ts';
import { subscriptionAnswers } from './subscription.ts';
import type { Call } from '../../calls/call.ts';

/** Creates the calls of Read. */
export function readMethod(parts: StoreParts, groupsOf: GroupsOf | null): CallFactory {
  const lost = new LostCheckpoints();
  return (base, context, name) => new ReadCall(base, context, name, parts, lost, groupsOf);
}

class ReadCall extends ServerCall {
  readonly #parts: StoreParts;
  readonly #lost: LostCheckpoints;
  readonly #groupsOf: GroupsOf | null;
  #isSubscription = false;

  constructor(
    base: Call,
    context: CallContext,
    method: string,
    parts: StoreParts,
    lost: LostCheckpoints,
    groupsOf: GroupsOf | null,
  ) {
    super(base, context, method, context.clock.monotonicMillis());
    this.#parts = parts;
    this.#lost = lost;
    this.#groupsOf = groupsOf;
    context.add(this);
  }

  onReceiveMessage(message: Uint8Array): void {
    this.requests.hold(message);
    this.requests.keep(message);
    try {
      // The message must not reach a function that waits, which would keep its buffer alive.
      void this.#answer(readReadRequest(message));
    } catch (error) {
      this.fail(error);
    }
  }

  onReceiveHalfClose(): void {
    this.failWithoutRequest();
  }

  drain(): void {
    if (this.#isSubscription) this.fail(notServing('the server is stopping'));
  }

  async #viewAnswers(request: ReadRequest): Promise<Answers | null> {
    if (this.#groupsOf === null) return null;
    const fail = (error: unknown): void => this.fail(error);
    return viewAnswers(
      { ...this.#parts, groups: this.#groupsOf(this), call: this, fail, signal: this.signal },
      request,
    );
  }

  /** Never rejects. */
  async #answer(request: ReadRequest): Promise<void> {
    try {
      this.#isSubscription = request.kind === 'subscription';
      checkLeader(this.#parts, this);
      const source = request.kind === 'subscription' ? request.target : request.read;
      const streamId = source !== null && 'streamId' in source ? source.streamId : '';
      warnOfUnsupportedStream(this.#parts, streamId);
      if (source !== null && 'filter' in source) warnOfLinkFilter(this.#parts, source.filter);
      const view = streamId.startsWith(VIEW_PREFIX) ? await this.#viewAnswers(request) : null;
      const answers =
        view ??
        (request.kind === 'subscription'
          ? subscriptionAnswers(this.#parts, this.#lost, request, this.signal, this)
          : await readAnswers(this.#parts, request, this.signal, this));
      await this.sendAll(answers, (messages) => messages, true);
    } catch (error) {
      this.fail(error);
    }
  }
}
