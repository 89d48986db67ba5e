/**
 * The history of what the clients of a run saw, and its comparison with the events of the members.
 */
import type { Store } from '../../../../../src/storage/ports/store.ts';
import type { HistoryRecorder } from '../../../../support/client/recording-client.ts';
import { checkHistory } from '../../../../support/history/check-history.ts';
import type { HistoryLine, LogEvent } from '../../../../support/history/history.ts';
import { Violation } from '../../virtual/violation.ts';
import { plainLines, plainLog } from '../life/plain-history.ts';
import type { WholeMachine } from '../machine.ts';
import type { WholeWorld } from '../world.ts';

export class Recorder implements HistoryRecorder {
  readonly lines: HistoryLine[] = [];
  /** Number of acknowledged appends. */
  acknowledged = 0;
  readonly #world: WholeWorld;
  #names = 0;

  constructor(world: WholeWorld) {
    this.#world = world;
  }

  now(): number {
    return this.#world.scheduler.now;
  }

  newClient(): number {
    return ++this.#names;
  }

  add(line: HistoryLine): void {
    const { trace } = this.#world;
    this.lines.push(line);
    if (line.op !== 'read' && line.result === 'ok') this.acknowledged++;
    trace.note(`${line.op} ${line.result ?? 'unknown'}`, Number(line.client), line.call, this.lines.length);
    if (trace.verbose) trace.line(`client ${JSON.stringify(line)}`);
  }

  /** Rejects with a {@link Violation} unless the events of these members explain the history. */
  async judge(members: readonly WholeMachine[]): Promise<void> {
    const logs = new Map<string, readonly LogEvent[]>();
    const rankOf = (position: number): number => this.#world.ledger.rankOf(position);
    for (const machine of members) {
      const store = machine.process?.node?.store;
      if (store !== undefined) logs.set(machine.name, plainLog(await logOf(store), rankOf));
    }
    const [found] = checkHistory(plainLines(this.lines, rankOf), logs);
    if (found !== undefined) throw new Violation(found.kind, found.message);
  }
}

async function logOf(store: Store): Promise<LogEvent[]> {
  const log: LogEvent[] = [];
  for await (const appends of store.readAll(0, 'forwards')) {
    for (const append of appends) {
      for (let ordinal = 0; ordinal < append.count; ordinal++) {
        const { position, streamId, revision, id, createdAt, tags } = append.event(ordinal);
        log.push({ position, stream: streamId, revision, id, createdAt, tags });
      }
    }
  }
  return log;
}
