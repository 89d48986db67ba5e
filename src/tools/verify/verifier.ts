/**
 * Writes to a store, reads back, and judges. One verifier is one run in one process.
 *
 * Invariant: a run passes only if every check has been made, and every member that the store lists
 * has returned every acknowledged event after the verdict was asked for.
 */
import { GraveyarError, StreamNotFoundError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import { Members } from './members.ts';
import type { Member } from './members.ts';
import { readBack, Subscriber } from './readers.ts';
import { asFailure, Run } from './run.ts';
import type { VerifyOptions } from './run.ts';
import { NO_COUNTS, streamOf, TRACKS } from './state.ts';
import type { Counts, RunState, Violation } from './state.ts';
import { Writers } from './writers.ts';

/** `--json` and the routes print these names. */
export interface Report extends Counts {
  readonly verdict: 'passed' | 'violated' | 'undecided';
  readonly streamPrefix: string;
  /** A condition needs the right to read all streams. */
  readonly conditionCheck: 'checked' | 'not checked';
  /** The members that have answered the read-back. */
  readonly readBackFrom: readonly string[];
  readonly violations: readonly Violation[];
  /** What could not be checked, and why. */
  readonly undecided: readonly string[];
}

const TICK_MILLIS = 1_000;
const MEMBERS_MILLIS = 500;
const LAST_ANSWERS_MILLIS = 10_000;

export class Verifier {
  readonly run: Run;
  readonly #members: Members;
  readonly #subscribers: readonly Subscriber[];
  readonly #writers: Writers;
  #hasEnded = false;

  /** Begins or resumes the run. It calls `onTick` every second, in order to save the state. */
  constructor(state: RunState, options: VerifyOptions, onTick: () => void = () => undefined) {
    const run = (this.run = new Run(state, options));
    this.#members = new Members(run);
    // These subscribers move to another member when theirs fails, as those of applications do.
    const source = { client: run.client, name: null };
    this.#subscribers = TRACKS.map((track) => new Subscriber(run, () => source, track, run.signal));
    this.#writers = new Writers(run, (track) => this.#members.probe(track));
    run.spawn(this.#writers.ended.then(() => (this.#hasEnded = true)));
    run.spawn(this.#every(MEMBERS_MILLIS, () => this.#members.refresh()));
    run.spawn(this.#every(TICK_MILLIS, () => run.now()));
    run.spawn(this.#every(TICK_MILLIS, onTick));
  }

  /** Forgets the counts and the long pauses, but goes on watching the events so far. */
  reset(): void {
    this.run.resetPauses();
    this.run.state.counts = { ...NO_COUNTS };
    this.run.state.violations = this.run.state.violations.filter(({ check }) => check !== 'pause');
  }

  /**
   * Reads everything back. With `ends`, the writers stop first. Rejects only if the run is closed,
   * or if the verifier itself has failed.
   */
  async judge({ ends = false } = {}): Promise<Report> {
    const { run } = this;
    const deadline = run.now() + run.options.readBackMillis;
    // One violation decides the run, so nothing is worth a long wait after it.
    const until = async (obstacles: () => Promise<string[]> | string[], isMoot = () => run.isBroken) => {
      let found = await obstacles();
      for (; found.length > 0 && run.now() < deadline && !isMoot(); found = await obstacles()) await run.rest();
      return found;
    };
    const before = run.state.counts.acknowledged;
    const unchecked = await until(() => this.#unchecked(ends ? 0 : before));
    if (ends) this.#writers.stop();
    // A reader can see the effect of a violation before the answer to an append names its cause.
    const answersDue = run.now() + LAST_ANSWERS_MILLIS;
    const unanswered = await until(
      () => (ends && !this.#hasEnded ? [`an append is unanswered: ${run.lastFailure}`] : []),
      () => run.isBroken && run.now() > answersDue,
    );
    const links = { ...run.state.links };
    const done = new Set<Member>();
    const unread = await until(() => this.#readBack(done));
    const late = await until(() => {
      const followers = [...this.#subscribers, ...this.#members.all.map(({ subscriber }) => subscriber)];
      const behind = followers.filter(({ track, last }) => last !== null && last.count < links[track].count);
      return behind.slice(0, 1).map(({ obstacle }) => obstacle);
    });
    run.signal.throwIfAborted();
    const isRefused = run.state.counts.longestRefusalMillis > run.options.pauseMillisMax;
    if (isRefused) late.push(`the store has refused this user for longer than --max-pause: ${run.lastFailure}`);
    const open = run.isBroken ? unread : [...(unchecked.length > 0 ? unchecked : unanswered), ...unread, ...late];
    return this.report(open, [...done]);
  }

  /** Returns the report so far. Without a read-back, it is never passed. */
  report(undecided: readonly string[] = ['nothing was read back'], readBackFrom: readonly Member[] = []): Report {
    this.run.now();
    const { run, counts, violations } = this.run.state;
    return {
      verdict: violations.length > 0 ? 'violated' : undecided.length > 0 ? 'undecided' : 'passed',
      streamPrefix: streamOf(run, ''),
      ...(Object.fromEntries(Object.entries(counts).map(([key, count]) => [key, Math.round(count)])) as Counts),
      conditionCheck: counts.conditions > 0 ? 'checked' : 'not checked',
      readBackFrom: readBackFrom.map(({ name }) => name).sort(),
      violations: [...violations],
      undecided,
    };
  }

  close(): void {
    this.run.close();
    this.#members.close();
  }

  #unchecked(acknowledgedBefore: number): string[] {
    const { acknowledged, races, conditions, newClients, linearizableReads } = this.run.state.counts;
    if (acknowledged <= acknowledgedBefore)
      return [`no ${acknowledged > 0 ? 'further ' : ''}append was acknowledged: ${this.run.lastFailure}`];
    const appends = [races, newClients, this.#writers.mayNotClaim ? 1 : conditions];
    if (appends.includes(0))
      return [`the check of racing appends or of a new client got no answer: ${this.run.lastFailure}`];
    return linearizableReads === 0 ? ['no other member has answered a linearizable read'] : [];
  }

  /** Adds the members that answer to `done`, and resolves with the reasons of the others. */
  async #readBack(done: Set<Member>): Promise<string[]> {
    const unlisted = await this.#members.refresh();
    const isFinal = this.#hasEnded && !this.run.isBroken;
    const reads = this.#members.all.map(async (member) => {
      const unread = `member ${JSON.stringify(member.name)} was not read back`;
      try {
        if (done.has(member)) return null;
        for (const track of TRACKS) await readBack(this.run, member, track, isFinal);
        if (!(await this.#members.answersItself(member))) return `${unread}: its address leads to another member`;
        done.add(member);
        return null;
      } catch (error) {
        return `${unread}: ${asFailure(error).message}`;
      }
    });
    return [unlisted, ...(await Promise.all(reads))].filter((reason) => reason !== null);
  }

  async #every(millis: number, work: () => unknown): Promise<never> {
    for (;;) {
      await work();
      await this.run.rest(millis);
    }
  }
}

/** Deletes the streams of a run that has passed. Resolves with null, or with the failure. */
export async function deleteStreams(client: GraveyarClient, run: string): Promise<GraveyarError | null> {
  const failures = await Promise.all(TRACKS.map((track) => client.deleteStream(streamOf(run, track)).catch(asFailure)));
  const isFailure = (one: unknown) => one instanceof GraveyarError && !(one instanceof StreamNotFoundError);
  return (failures.find(isFailure) as GraveyarError | undefined) ?? null;
}
