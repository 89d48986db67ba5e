// Waiting for a learner before its promotion: when the CLI waits, for how long, and what it prints.
import { describe, expect, it } from 'vitest';
import { onceCaughtUp } from '../../../src/cli/cluster/catch-up.ts';
import { GraveyarError } from '../../../src/client/index.ts';
import type { ClusterMember } from '../../../src/client/index.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const END = 10_000;
const learner = { id: 4, name: 'node-4' };
const refusal = new GraveyarError('MEMBERSHIP_REFUSED', 'member 4 has not caught up', false);

/** The status of the cluster on its leader, `seconds` after the start. */
type View = (seconds: number) => Partial<ClusterMember>;

interface Outcome {
  readonly error: unknown;
  readonly seconds: number;
  readonly attempts: number;
  readonly shown: string;
}

/**
 * A leader that accepts the change once the learner is close enough. `answer` may reject it for
 * another reason.
 */
async function run(
  view: View,
  options: {
    readonly waitMillis?: number;
    readonly answer?: (seconds: number) => Error | null;
    readonly interruptAt?: number;
  } = {},
): Promise<Outcome> {
  const clock = new ManualClock();
  const seconds = (): number => clock.monotonicMillis() / 1000;
  const interruption = new AbortController();
  let shown = '';
  let attempts = 0;
  const seen = (): ClusterMember => {
    const member = { ...learner, ...base, role: 'learner' as const, ...view(seconds()) };
    return { ...member, caughtUp: END - (member.matchIndex ?? 0) <= 1_000 };
  };
  const answer = options.answer ?? (() => (seen().caughtUp === true ? null : refusal));
  let settled = false;
  const waiting = onceCaughtUp(
    {
      cluster: {
        members: () => Promise.resolve([{ ...base, id: 1, name: 'node-1', role: 'leader', matchIndex: END }, seen()]),
      },
      learner,
      terminal: {
        clock,
        stderr: { write: (text: string) => ((shown += text), true) } as never,
        interrupted: interruption.signal,
      },
      waitMillis: options.waitMillis,
    },
    () => {
      attempts++;
      const refused = answer(seconds());
      return refused === null ? Promise.resolve() : Promise.reject(refused);
    },
  )
    .then(
      () => null,
      (error: unknown) => error,
    )
    .finally(() => (settled = true));
  for (let turns = 0; turns < 10_000; turns++) {
    await yieldToEventLoop();
    if (settled as boolean) break;
    if (seconds() >= (options.interruptAt ?? Infinity)) interruption.abort('SIGINT');
    else clock.advance(500);
  }
  return { error: await waiting, seconds: seconds(), attempts, shown };
}

const base = {
  peerAddress: 'p',
  clientAddress: 'c',
  outgoing: false,
  active: true,
  matchIndex: 0,
  snapshotting: false,
  caughtUp: true,
  healthy: true,
  quarantine: null,
  disk: null,
};

describe('a learner before its promotion', () => {
  it('causes no wait if it has caught up', async () => {
    expect(await run(() => ({ matchIndex: END - 1_000 }))).toMatchObject({ error: null, attempts: 1, shown: '' });
  });

  it('is waited for while it makes progress, which is printed', async () => {
    const { error, seconds, shown } = await run((at) => ({ matchIndex: Math.min(END, at * 100) }));
    expect(error).toBeNull();
    expect(seconds).toBe(90);
    // From the last check, half a second ago.
    expect(shown.split('\n')[0]).toBe('node-4 (4) is 9,550 entries behind  5 s');
    expect(shown).toContain('node-4 (4) is 5,550 entries behind  45 s\n');
  });

  it('is waited for while it receives a snapshot, even without visible progress', async () => {
    const { error, seconds, shown } = await run((at) =>
      at < 300 ? { snapshotting: true, matchIndex: 0 } : { matchIndex: END },
    );
    expect([error, seconds]).toEqual([null, 300]);
    expect(shown).toContain('node-4 (4) is receiving a snapshot, 10,000 entries behind  100 s\n');
  });

  it('is waited for exactly until the time limit', async () => {
    const at =
      (end: number): View =>
      (seconds) => ({ matchIndex: seconds < end ? 0 : END });
    expect(await run(at(9.5), { waitMillis: 10_000 })).toMatchObject({ error: null });
    expect(await run(at(10.5), { waitMillis: 10_000 })).toMatchObject({
      error: { message: 'gave up after 10 seconds: node-4 (4) is 10,000 entries behind', exitCode: 9, cause: refusal },
    });
  });

  const seeding: View = (at) => ({
    snapshotting: true,
    snapshot: { received: Math.min(at, 700), total: 1000, secondsLeft: at < 700 ? 1000 - at : undefined },
    stuck: at < 760 ? null : 'behind',
  });

  it.each<[string, View]>([
    ['snapshot', seeding],
    ['log', (at) => ({ matchIndex: Math.min(at, 700) })],
  ])('is waited for until its %s has stood still for ten minutes', async (_, view) => {
    expect(await run(view)).toMatchObject({ error: { exitCode: 9 }, seconds: 1300 });
  });

  it.each([
    [100_000, 'is receiving a snapshot, 10 %, about 15 minutes left'],
    [800_000, 'is receiving a snapshot, 70 %; events from the leader reach it too slowly'],
  ])('gets no more than the %i ms that the user gave', async (waitMillis, words) => {
    const { error, seconds } = await run(seeding, { waitMillis });
    expect(seconds).toBe(waitMillis / 1000);
    expect(String(error)).toContain(words);
  });

  it('may be unreachable for a while, but not for longer', async () => {
    const until =
      (end: number): View =>
      (seconds) =>
        seconds < end ? { active: false, matchIndex: 0 } : { matchIndex: END };
    expect(await run(until(29))).toMatchObject({ error: null, seconds: 29 });
    const { error, seconds } = await run(until(1_000));
    expect(error).toMatchObject({ message: 'gave up after 30 seconds: node-4 (4) does not respond to the leader' });
    expect(seconds).toBe(30);
  });

  it('gets the full time again after each answer', async () => {
    const view: View = (at) => ({ active: at % 40 >= 20, matchIndex: at < 200 ? 0 : END });
    expect(await run(view)).toMatchObject({ error: null, seconds: 200 });
  });
});

describe('a change that is rejected for another reason', () => {
  const other = new GraveyarError('MEMBERSHIP_REFUSED', 'another change is under way', false);

  it('is retried for a moment, then the error is reported', async () => {
    const caughtUp: View = () => ({ matchIndex: END });
    expect(await run(caughtUp, { answer: (at) => (at < 4 ? other : null) })).toMatchObject({ error: null, seconds: 4 });
    const { error, seconds } = await run(caughtUp, { answer: () => other });
    expect([error, seconds]).toEqual([other, 5]);
  });

  it('is not retried after any other error', async () => {
    const gone = new GraveyarError('MEMBER_NOT_FOUND', 'the cluster has no member 4', false);
    expect(await run(() => ({}), { answer: () => gone })).toMatchObject({ error: gone, attempts: 1 });
  });
});

describe('an interruption', () => {
  it('ends the wait with its reason', async () => {
    expect(await run(() => ({ matchIndex: 0 }), { interruptAt: 7 })).toMatchObject({ error: 'SIGINT', seconds: 7 });
  });
});
