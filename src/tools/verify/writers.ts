/**
 * The writers of a run. Each round appends one event, alone or in a race of two contenders.
 *
 * Invariant: a round follows from the state alone. So a resumed run repeats the rounds that it had
 * not saved, and the store's answers to those repetitions bring the state up to date.
 */
import { GraveyarError, WrongExpectedVersionError } from '../../client/index.ts';
import type { AppendResult, GraveyarClient, TransactionOptions } from '../../client/index.ts';
import { linkOf, nextEvent } from './chain.ts';
import type { Run } from './run.ts';
import type { Track } from './state.ts';

/** The outcome of one contender. */
interface Attempt {
  readonly track: Track;
  readonly id: string;
  readonly answer: AppendResult | GraveyarError;
}

const CONFLICTS = ['WRONG_EXPECTED_VERSION', 'EVENT_ID_CONFLICT', 'STREAM_TOMBSTONED', 'APPEND_CONDITION_FAILED'];
const NEW_CLIENT_MILLIS = 2_000;

export class Writers {
  /** Whether the user lacks the right for conditions. */
  mayNotClaim = false;
  /** Resolves when all writers have ended. */
  readonly ended: Promise<unknown>;
  readonly #run: Run;
  /** The second contender has a connection of its own. */
  readonly #rival: GraveyarClient;
  readonly #onAcknowledged: (track: Track) => void;
  #isStopping = false;

  constructor(run: Run, onAcknowledged: (track: Track) => void) {
    this.#run = run;
    this.#rival = run.options.connect();
    this.#onAcknowledged = onAcknowledged;
    const plain = (track: Track) => async () => this.#settle([await this.#attempt(track, 0, run.client)]);
    const rounds = [plain('plain-1'), plain('plain-2'), () => this.#race(), () => this.#claim()];
    const loops = rounds.map((round) => this.#repeat(round, (1000 * rounds.length) / run.options.rate));
    loops.push(this.#repeat(() => this.#connectAnew(), NEW_CLIENT_MILLIS));
    for (const loop of loops) run.spawn(loop);
    this.ended = Promise.allSettled(loops).finally(() => this.#rival.close());
  }

  /** No further round begins. The running ones go on until they are answered. */
  stop(): void {
    this.#isStopping = true;
  }

  async #repeat(round: () => Promise<AppendResult | null>, periodMillis: number): Promise<void> {
    const run = this.#run;
    for (let due = 0; ;) {
      // Short rests let a slow writer stop soon.
      while (!this.#isStopping && run.now() < due) await run.rest(Math.min(Math.max(due - run.now(), 0), 100));
      if ((this.#isStopping && due > 0) || run.isBroken) return;
      const began = run.now();
      const result = await round();
      if (result === null) return;
      // After a repetition, the store may have further rounds that the state lacks.
      due = result.duplicate ? 0 : began + periodMillis;
    }
  }

  async #race(): Promise<AppendResult | null> {
    const contenders = [this.#run.client, this.#rival].map((client, label) => this.#attempt('race', label, client));
    const result = this.#settle(await Promise.all(contenders), 'race');
    if (result !== null) this.#run.state.counts.races += 1;
    return result;
  }

  /** Two streams compete for a tag that nobody has used since the last winner. */
  async #claim(): Promise<AppendResult | null> {
    const { client, state } = this.#run;
    const [one, other] = [state.links['claim-1'], state.links['claim-2']];
    const round = one.count + other.count;
    const afterPosition = round === 0 ? null : Math.max(one.position ?? 0, other.position ?? 0);
    const condition = { query: { items: [{ types: [], tags: this.#run.tags('claim-1') }] }, afterPosition };
    const codes = round === 0 ? [...CONFLICTS, 'PERMISSION_DENIED'] : CONFLICTS;
    const attempts = await Promise.all([
      this.#attempt('claim-1', round, client, { condition }, codes),
      this.#attempt('claim-2', round, this.#rival, { condition }, codes),
    ]);
    this.mayNotClaim = attempts.every(
      ({ answer }) => answer instanceof GraveyarError && answer.code === 'PERMISSION_DENIED',
    );
    const result = this.mayNotClaim ? null : this.#settle(attempts, 'condition');
    if (result !== null) state.counts.conditions += 1;
    return result;
  }

  /** A connected client knows all members, so it does not notice that the given address fails. */
  async #connectAnew(): Promise<AppendResult | null> {
    const result = this.#settle([await this.#attempt('new-clients', 0, null)]);
    if (result !== null) this.#run.state.counts.newClients += 1;
    return result;
  }

  /** Without a client, each call gets a new one. */
  async #attempt(
    track: Track,
    label: number,
    client: GraveyarClient | null,
    options: TransactionOptions = {},
    codes = CONFLICTS,
  ): Promise<Attempt> {
    const run = this.#run;
    const [streamId, last] = [run.stream(track), run.state.links[track]];
    const event = nextEvent(streamId, last, label, run.tags(track));
    const expectedVersion = last.count === 0 ? 'no-stream' : last.count - 1;
    const answer = await run.untilAnswered(track, codes, async () => {
      using own = client === null ? run.options.connect() : null;
      const { signal } = run;
      const used = own ?? client ?? run.client;
      if (options.condition === undefined) return await used.append(streamId, [event], { expectedVersion, signal });
      const [result] = await used.transaction([{ streamId, events: [event], expectedVersion }], { ...options, signal });
      return result as AppendResult;
    });
    return { track, id: event.id, answer };
  }

  /** Takes the only winner into the state. Returns null after a violation. */
  #settle(attempts: readonly Attempt[], race: 'race' | 'condition' | null = null): AppendResult | null {
    const run = this.#run;
    const { links, counts } = run.state;
    const winners = attempts.flatMap(({ answer, ...rest }) =>
      answer instanceof GraveyarError ? [] : { answer, ...rest },
    );
    const [winner] = winners;
    for (const { track, answer } of attempts) {
      const revision = links[track].count;
      if (!(answer instanceof GraveyarError)) {
        if (winners.length > 1)
          run.violate(race ?? 'race', track, { revision, problem: 'was won by both racing appends' });
        else if (answer.firstRevision !== revision) {
          run.violate('durability', track, { revision, problem: `was stored as revision ${answer.firstRevision}` });
        }
        continue;
      }
      const stored = answer instanceof WrongExpectedVersionError ? (answer.actualRevision ?? -1) + 1 : revision;
      const isExplained =
        winner !== undefined && (winner.track === track || winner.answer.duplicate || stored === revision);
      if (stored < revision) run.violate('durability', track, { revision: stored, problem: 'is missing' });
      else if (!isExplained)
        run.violate(race ?? 'durability', track, { revision, problem: `was refused: ${answer.message}` });
    }
    if (winner === undefined || winners.length > 1) return null;
    const { track, id, answer } = winner;
    links[track] = linkOf({ id, revision: links[track].count, position: answer.firstPosition });
    counts.acknowledged += 1;
    this.#onAcknowledged(track);
    return answer;
  }
}
