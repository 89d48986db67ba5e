/**
 * The answers of a session that were not sent yet: puts them in order, and several into one
 * message. Knows no calls.
 */
import { defined } from '../../../lib/assert.ts';
import { encodeAnswers } from '../../../wire/lists/append-answers.ts';
import type { SessionAnswer } from '../../../wire/gen/graveyar/v1/event_store.ts';
import { encodeAnswer } from './append-response.ts';

/** An append, as far as its answer is concerned. */
export interface AnsweredAppend {
  /** Null until it is known. */
  answer: SessionAnswer | null;
}

/** A message for the client, and the appends that it answers. */
export interface AnswerMessage<T> {
  readonly message: Uint8Array;
  readonly appends: readonly T[];
}

/**
 * A message gets no further answer once it has this many bytes. gRPC libraries reject messages of
 * more than 4 MiB by default.
 */
const MESSAGE_BYTES = 64 * 1024;
/** More than the bytes of an answer without texts. */
const ANSWER_BYTES = 64;

export class SessionAnswers<T extends AnsweredAppend> {
  readonly #isOrdered: boolean;
  #usesLists = false;
  /** How many appends have no answer yet. */
  #missing = 0;
  /** The appends whose answers wait for earlier ones, and those, in the order of the requests. */
  readonly #waiting: T[] = [];
  #ready: T[] = [];

  constructor(isOrdered: boolean) {
    this.#isOrdered = isOrdered;
  }

  /** The client understands lists, and gets them from now on. */
  useLists(): void {
    this.#usesLists = true;
  }

  /** Records that an append was begun. */
  expect(append: T): void {
    this.#missing++;
    if (this.#isOrdered) this.#waiting.push(append);
  }

  /** Records the answer of an append. */
  add(append: T, answer: SessionAnswer): void {
    append.answer = answer;
    this.#missing--;
    if (!this.#isOrdered) this.#ready.push(append);
  }

  /** Whether every append that was begun has an answer, and {@link take} returned it. */
  get allTaken(): boolean {
    return this.#missing === 0 && this.#waiting.length === 0 && this.#ready.length === 0;
  }

  /** The messages that can be sent now, in order. */
  take(): AnswerMessage<T>[] {
    const messages: AnswerMessage<T>[] = [];
    let appends: T[] = [];
    let answers: SessionAnswer[] = [];
    let bytes = 0;
    const finish = (): void => {
      messages.push({ message: this.#encode(answers), appends });
      appends = [];
      answers = [];
      bytes = 0;
    };
    for (const append of this.#takeReady()) {
      const answer = defined(append.answer, 'the answer of an append that is ready');
      appends.push(append);
      answers.push(answer);
      bytes += sizeOf(answer);
      if (!this.#usesLists || bytes >= MESSAGE_BYTES) finish();
    }
    if (appends.length > 0) finish();
    return messages;
  }

  #takeReady(): T[] {
    if (this.#isOrdered) {
      const count = this.#waiting.findIndex(({ answer }) => answer === null);
      return this.#waiting.splice(0, count === -1 ? this.#waiting.length : count);
    }
    const ready = this.#ready;
    this.#ready = [];
    return ready;
  }

  #encode(answers: readonly SessionAnswer[]): Uint8Array {
    return this.#usesLists ? encodeAnswers(answers) : encodeAnswer(defined(answers[0], 'an answer to send'));
  }
}

function sizeOf({ result }: SessionAnswer): number {
  if (result?.$case === 'transaction') {
    return ANSWER_BYTES * (result.transaction.appends.length + result.transaction.deletions.length);
  }
  if (result?.$case !== 'failure') return ANSWER_BYTES;
  const { message, status } = result.failure;
  return ANSWER_BYTES + Buffer.byteLength(message) + status.length;
}
