/**
 * Derives the state of a pod from its status. Knows nothing of the member inside.
 */
import type { ObservedPod } from '../plan/observed.ts';
import { CONTAINER, INIT_CONTAINER } from '../resources/names.ts';
import type { ContainerStatus, Pod } from './kinds.ts';

/** Reasons of a waiting container that is starting normally. All others are errors. */
const STARTING = new Set(['ContainerCreating', 'PodInitializing', 'Pulling', '']);

/** A server answers within this time after the start of its container. */
export const START_MILLIS = 30_000;

/** What a pod does not say itself. */
export interface PodContext {
  /** The current time, in RFC 3339. */
  readonly now: string;
  /** Why each StatefulSet, pod or claim makes no progress according to its Events, by its name. */
  readonly podErrors: ReadonlyMap<string, string>;
}

type State = Pick<ObservedPod, 'state' | 'error' | 'overdue' | 'restoreFailed'>;

/** The state, and the error if the pod does not run. */
export function podStateOf(pod: Pod, context?: PodContext): State {
  const own = ownStateOf(pod);
  if (own.state === 'starting') return { ...own, error: context?.podErrors.get(pod.metadata?.name ?? '') ?? null };
  const container = pod.status?.containerStatuses?.find(({ name }) => name === CONTAINER);
  const age = Date.parse(context?.now ?? '') - Date.parse(container?.state?.running?.startedAt ?? '');
  return own.state === 'running' && age >= START_MILLIS ? { ...own, overdue: true } : own;
}

function ownStateOf({ spec, status = {} }: Pod): State {
  const { phase = 'Pending', conditions = [], containerStatuses = [], initContainerStatuses = [] } = status;
  if (phase === 'Failed' || phase === 'Succeeded') {
    return { state: 'failing', error: describe(status.reason ?? `phase ${phase}`, status.message) };
  }
  if ((spec?.nodeName ?? '') === '') {
    const scheduled = conditions.find(({ type }) => type === 'PodScheduled');
    return { state: 'unscheduled', error: describe(scheduled?.reason, scheduled?.message) };
  }
  const fork = initContainerStatuses.find((one) => isInitContainer(one) && one.state?.terminated?.exitCode !== 0);
  if (fork !== undefined) return forkStateOf(fork);
  const container = containerStatuses.find(({ name }) => name === CONTAINER);
  const { waiting, running, terminated } = container?.state ?? {};
  if (running !== undefined && running !== null) {
    const ready = conditions.some(({ type, status: value }) => type === 'Ready' && value === 'True');
    return { state: ready ? 'ready' : 'running', error: null };
  }
  if (terminated !== undefined) return { state: 'failing', error: describeEnd(terminated) };
  const ended = container?.lastState?.terminated;
  if (waiting?.reason === 'CrashLoopBackOff' && ended !== undefined) {
    return { state: 'failing', error: describe(waiting.reason, describeEnd(ended) ?? '') };
  }
  if (waiting === undefined || STARTING.has(waiting.reason ?? '')) {
    if (ended !== undefined) return { state: 'failing', error: describeEnd(ended) };
    return { state: 'starting', error: null };
  }
  return { state: 'failing', error: describe(waiting.reason, waiting.message) };
}

/**
 * Returns whether this is one of the operator's init containers. Admission webhooks may add others.
 */
export function isInitContainer({ name }: { readonly name?: string }): boolean {
  return Object.values(INIT_CONTAINER).some((own) => own === name);
}

/** Returns the state of a pod that is still creating a cluster from `spec.bootstrap`, or cannot. */
function forkStateOf({ name, state = {}, lastState = {} }: ContainerStatus): State {
  const ended = state.terminated ?? lastState.terminated;
  if (ended !== undefined) {
    const isOfRestore = name === INIT_CONTAINER.restore && ended.exitCode !== 0;
    return { state: 'failing', error: describeEnd(ended), ...(isOfRestore ? { restoreFailed: true } : {}) };
  }
  const { reason = '', message } = state.waiting ?? {};
  return STARTING.has(reason)
    ? { state: 'starting', error: null }
    : { state: 'failing', error: describe(reason, message) };
}

function describeEnd(ended: {
  readonly exitCode?: number;
  readonly reason?: string;
  readonly message?: string;
}): string | null {
  return describe(
    `${ended.reason ?? 'Ended'} (exit code ${ended.exitCode ?? 'unknown'})`,
    lastMessage(ended.message ?? ''),
  );
}

/** The termination message is the end of the log. The reason follows its JSON or progress lines. */
function lastMessage(log: string): string {
  const lines = log.trim().split('\n');
  const start = lines.findLastIndex((line) => line.startsWith('{') || line.includes(' events restored ')) + 1;
  return lines.slice(Math.min(start, lines.length - 1)).join('\n');
}

const MESSAGE_LENGTH_MAX = 500;

function describe(reason: string | undefined, message: string | undefined): string | null {
  const text = [reason, message?.trim()].filter((part) => part !== undefined && part !== '').join(': ');
  return text === '' ? null : text.slice(0, MESSAGE_LENGTH_MAX);
}
