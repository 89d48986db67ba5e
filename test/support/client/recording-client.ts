/**
 * A client of a store under test, simulated or real: it performs one operation after the other and
 * records the answers. The checker (`../history`) judges the history.
 *
 * Invariant: after an operation without an outcome, which may still be in progress, the client
 * continues under a new name.
 */
import type { Answer, HistoryLine, Part } from '../history/history.ts';
import type { AppendIntent, Intent, ReadIntent, Workload } from './workload.ts';

/**
 * A way to reach a store. Resolves with null when the outcome is unknown. Rejects with errors that
 * a correct store never returns, which end the run.
 */
export interface StoreAccess {
  append(intent: AppendIntent): Promise<Answer | null>;
  read(intent: ReadIntent): Promise<Answer | null>;
}

/** Where a history is recorded. Owns its clock and the names of the clients. */
export interface HistoryRecorder {
  /** Whole microseconds of a monotonic clock. */
  now(): number;
  /** Returns a name that no client has had. */
  newClient(): number;
  add(line: HistoryLine): void;
}

export class RecordingClient {
  readonly #access: StoreAccess;
  readonly #workload: Workload;
  readonly #recorder: HistoryRecorder;
  #name: number;

  constructor(access: StoreAccess, workload: Workload, recorder: HistoryRecorder) {
    this.#access = access;
    this.#workload = workload;
    this.#recorder = recorder;
    this.#name = recorder.newClient();
  }

  /** Performs operations, with a `rest` before each, until `stopped` returns true after a rest. */
  async run(rest: () => Promise<void>, stopped: () => boolean): Promise<void> {
    for (;;) {
      await rest();
      if (stopped()) return;
      await this.perform(this.#workload.next());
    }
  }

  async perform(intent: Intent): Promise<HistoryLine> {
    const asked = { client: this.#name, call: this.#recorder.now(), ...askedOf(intent) };
    const answer = await (intent.kind === 'read' ? this.#access.read(intent) : this.#access.append(intent));
    const line = answer === null ? asked : { ...asked, ret: this.#recorder.now(), ...answer };
    this.#recorder.add(line);
    this.#workload.learn(intent, answer);
    if (answer === null) this.#name = this.#recorder.newClient();
    return line;
  }
}

function askedOf(
  intent: Intent,
): Pick<HistoryLine, 'op' | 'stream' | 'expected' | 'ids' | 'condition' | 'consistency'> {
  if (intent.kind === 'read') return { op: 'read', stream: intent.stream, consistency: intent.consistency };
  const { kind, parts, condition } = intent;
  if (kind === 'append') {
    const [{ stream, expected, ids }] = parts;
    return { op: kind, stream, expected, ids };
  }
  const of = <K extends keyof Part>(key: K): Part[K][] => parts.map((part) => part[key]);
  const lists = { stream: of('stream'), expected: of('expected'), ids: of('ids') };
  return { op: kind, ...lists, ...(condition === null ? {} : { condition }) };
}

/** The answer to an append whose parts ended at these revisions. */
export function appendAnswer(
  { kind }: AppendIntent,
  results: readonly { readonly duplicate: boolean; readonly lastRevision: number }[],
): Answer {
  const result = results.some(({ duplicate }) => duplicate) ? 'duplicate' : 'ok';
  const versions = results.map(({ lastRevision }) => lastRevision);
  return { result, version: kind === 'append' ? (versions[0] ?? null) : versions };
}

/** The answer to a read that returned `events`, in the direction of the read. */
export function readAnswer(
  { stream, direction }: ReadIntent,
  events: readonly { readonly id: string; readonly position: number; readonly revision: number }[],
): Answer {
  const inOrder = direction === 'backwards' ? events.toReversed() : events;
  const place = stream === null ? 'position' : 'revision';
  const [first, last] = [inOrder[0], inOrder.at(-1)];
  return { result: 'ok', ids: inOrder.map(({ id }) => id), from: first?.[place] ?? 0, version: last?.[place] ?? null };
}
