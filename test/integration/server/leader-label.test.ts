// The leader label on pods, against a fake pod API that fails on demand.
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LeaderLabel, priorityOf } from '../../../src/server/kubernetes/leader-label.ts';
import { PodApi } from '../../../src/server/kubernetes/pod-api.ts';
import type { ClusterAdmin, ClusterStatus } from '../../../src/storage/ports/cluster-admin.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { Logger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { PodApiServer } from '../../support/operator/pod-api-server.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const OURS = { 'graveyar.dev/cluster': 'foo' };
const LEADER = { 'graveyar.dev/role': 'leader' };
/** All waits of a label take a tenth of their time. */
const hurried: Clock = { ...systemClock, setTimer: (millis, callback) => systemClock.setTimer(millis / 10, callback) };

/** Like `hurried`, but a call keeps its deadline of two seconds. */
const patientCalls: Clock['setTimer'] = (millis, callback) =>
  (millis === 2_000 ? systemClock : hurried).setTimer(millis, callback);

let directory: TemporaryDirectory;
let api: PodApiServer;
let server: { readonly host: string; readonly port: string };
const labels: LeaderLabel[] = [];

beforeEach(async () => {
  directory = await temporaryDirectory();
  api = new PodApiServer(join(directory.path, 'credentials'));
  server = await api.start();
});

afterEach(async () => {
  api.mood = 'answers';
  await Promise.all(labels.splice(0).map((label) => label.stop()));
  await api.stop();
  await directory.remove();
});

/** A member that leads in the given term; null: it does not lead. */
class Member {
  readonly label: LeaderLabel;
  readonly lines: string[] = [];
  readonly priorities: number[] = [];
  /** Each change of whether its pod is deleted. */
  readonly verdicts: boolean[] = [];
  #status: ClusterStatus;
  #wake: () => void = () => undefined;

  constructor(podName: string, term: number | null = null, clock: Clock = hurried) {
    this.#status = statusOf(term);
    const note = (message: string): void => void this.lines.push(message);
    const logger: Logger = { ...silentLogger, info: note, warn: note, error: note };
    const pods = new PodApi({ server, credentialsDirectory: join(directory.path, 'credentials'), clock });
    this.label = new LeaderLabel({ pods, podName, clock, logger });
    labels.push(this.label);
    this.label.follow(this.#admin(), (state) => {
      this.priorities.push(priorityOf(5, state));
      this.verdicts.push(state === 'deleted');
    });
  }

  lead(term: number | null): void {
    this.#status = statusOf(term);
    this.#wake();
  }

  #admin(): ClusterAdmin {
    const status = (): ClusterStatus => this.#status;
    const changed = (signal: AbortSignal): Promise<void> =>
      new Promise((resolve, reject) => {
        this.#wake = resolve;
        signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
      });
    const watch = async function* (signal: AbortSignal): AsyncGenerator<ClusterStatus> {
      for (;;) {
        yield status();
        await changed(signal);
      }
    };
    return { status, watch } as unknown as ClusterAdmin;
  }
}

function statusOf(term: number | null): ClusterStatus {
  return { role: term === null ? 'follower' : 'leader', term: term ?? 1 } as ClusterStatus;
}

function eventuallyLeads(...names: string[]): Promise<void> {
  return eventually(`the leaders to be ${names.join() || 'none'}`, () => api.leaders().join() === names.join());
}

describe('the leader label', () => {
  it('is on the pod while its member leads, and is removed only from other pods of the same cluster', async () => {
    api.put('foo-1-0', { ...OURS });
    api.put('foo-2-0', { ...OURS, ...LEADER }, { 'graveyar.dev/leader-term': '4' });
    api.put('foo-3-0', { ...OURS, ...LEADER });
    api.put('bar-1-0', { 'graveyar.dev/cluster': 'bar', ...LEADER });
    const member = new Member('foo-1-0', 5);
    await eventuallyLeads('foo-1-0', 'bar-1-0');
    member.lead(null);
    await eventuallyLeads('bar-1-0');
    expect(api.pods.get('foo-1-0')).toMatchObject({ labels: OURS, annotations: {} });
  });

  it("is removed from the member's own pod at the start, if its previous container led", async () => {
    api.put('foo-1-0', { ...OURS, ...LEADER }, { 'graveyar.dev/leader-term': '4' });
    new Member('foo-1-0');
    await eventuallyLeads();
  });

  it('is not removed from the new leader by a former leader that does not know it has lost leadership', async () => {
    api.put('foo-1-0', { ...OURS });
    api.put('foo-2-0', { ...OURS });
    new Member('foo-1-0', 5);
    await eventuallyLeads('foo-1-0');
    const lists = (): number => api.calls.length;
    new Member('foo-2-0', 6);
    await eventually('the new leader to be labelled', () => api.leaders().includes('foo-2-0'));
    const before = lists();
    await eventually('both to check again', () => lists() > before + 10);
    expect(api.leaders()).toContain('foo-2-0');
    expect(api.pods.get('foo-2-0')?.annotations).toEqual({ 'graveyar.dev/leader-term': '6' });
  });

  it('is not removed from a pod that has changed since it was read', async () => {
    api.put('foo-1-0', { ...OURS });
    api.put('foo-2-0', { ...OURS, ...LEADER }, { 'graveyar.dev/leader-term': '4' });
    // That member becomes leader again just before the label is removed.
    api.before = (method, name) => {
      if (method !== 'PATCH' || name !== 'foo-2-0') return;
      api.before = () => undefined;
      api.put('foo-2-0', { ...OURS, ...LEADER }, { 'graveyar.dev/leader-term': '9' });
    };
    new Member('foo-1-0', 5);
    await eventuallyLeads('foo-1-0', 'foo-2-0');
    const before = api.calls.length;
    await eventually('it to check again', () => api.calls.length > before + 5);
    expect(api.leaders()).toContain('foo-2-0');
  });

  it('is restored when another client removes it', async () => {
    api.put('foo-1-0', { ...OURS });
    new Member('foo-1-0', 5);
    await eventuallyLeads('foo-1-0');
    api.put('foo-1-0', { ...OURS });
    await eventuallyLeads('foo-1-0');
  });

  it.each([500, 403, 'hangs'] as const)(
    'is updated again after the API server has failed (%s), which is logged once',
    async (mood) => {
      api.put('foo-1-0', { ...OURS });
      api.mood = mood;
      const member = new Member('foo-1-0', 5);
      const warned = 'cannot update the leader label; will retry';
      await eventually('three tries', () => api.calls.length >= 3);
      await eventually('a warning', () => member.lines.includes(warned));
      api.mood = 'answers';
      await eventuallyLeads('foo-1-0');
      await eventually('the recovery to be logged', () => member.lines.includes('leader label updates work again'));
      expect(member.lines.filter((line) => line === warned)).toHaveLength(1);
    },
  );

  it('is set with the current token', async () => {
    api.put('foo-1-0', { ...OURS });
    const member = new Member('foo-1-0');
    await eventually('a call', () => api.calls.includes('GET first'));
    api.rotateToken('second');
    member.lead(5);
    await eventuallyLeads('foo-1-0');
    expect(api.calls).toContain('PATCH second');
  });

  it('is removed when the member stops, and an API server that hangs does not delay the stop for long', async () => {
    api.put('foo-1-0', { ...OURS });
    const member = new Member('foo-1-0', 5, systemClock);
    await eventuallyLeads('foo-1-0');
    await member.label.stop();
    expect(api.leaders()).toEqual([]);
    const other = new Member('foo-1-0', 6, systemClock);
    await eventuallyLeads('foo-1-0');
    api.mood = 'hangs';
    // The time limit of the test proves that this ends.
    await other.label.stop();
    expect(api.leaders()).toEqual(['foo-1-0']);
  });

  it('fails without effect when there is no API server or there are no credentials', async () => {
    await api.stop();
    const member = new Member('foo-1-0', 5);
    await eventually('a warning', () => member.lines.some((line) => line.includes('cannot update')));
    await member.label.stop();
    api = new PodApiServer(join(directory.path, 'credentials'));
    server = await api.start();
  });
});

describe('the pod of a member', () => {
  const calls = (more: number): Promise<void> => {
    const before = api.calls.length;
    return eventually(`${more} more calls`, () => api.calls.length >= before + more);
  };

  it.each([500, 503, 429, 403, 'hangs'] as const)('is not deleted while the API server fails (%s)', async (mood) => {
    api.put('foo-1-0', { ...OURS });
    api.mood = mood;
    const { verdicts } = new Member('foo-1-0', 5);
    await calls(8);
    expect(verdicts).toEqual([]);
  });

  it.each([
    { refusals: 5, expected: [] },
    { refusals: 6, expected: [true, false] },
  ])('counts as deleted $expected if its token is refused $refusals times', async ({ refusals, expected }) => {
    api.put('foo-1-0', { ...OURS });
    api.before = () => (api.mood = api.calls.length <= refusals ? 401 : 'answers');
    const { verdicts } = new Member('foo-1-0', 5, { ...hurried, setTimer: patientCalls });
    await eventuallyLeads('foo-1-0');
    expect(verdicts).toEqual(expected);
  });

  it('stays deleted while the API server fails', async () => {
    const { verdicts } = new Member('foo-1-0', 5);
    await eventually('the verdict', () => verdicts.length > 0);
    api.mood = 500;
    await calls(3);
    expect(verdicts).toEqual([true]);
  });

  it('is not its successor of the same name, which gets no label', async () => {
    api.put('foo-1-0', { ...OURS });
    const { verdicts } = new Member('foo-1-0', 5);
    await eventuallyLeads('foo-1-0');
    api.pods.delete('foo-1-0');
    api.put('foo-1-0', { ...OURS });
    await eventually('the verdict', () => verdicts.length > 0);
    await calls(2);
    expect([verdicts, api.leaders()]).toEqual([[true], []]);
  });
});

it('raises the priority of a member while its pod is preferred', async () => {
  api.put('foo-1-0', { ...OURS, 'graveyar.dev/preferred-leader': 'true' });
  const { priorities } = new Member('foo-1-0');
  await eventually('a higher priority', () => priorities.length === 1);
  api.put('foo-1-0', OURS);
  await eventually('the configured priority', () => priorities.length === 2);
  expect(priorities).toEqual([6, 5]);
});
