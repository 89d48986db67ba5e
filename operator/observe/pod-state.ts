/**
 * Derives the state of a pod from its status. Knows nothing of the member inside.
 * A time far in the future counts as old, because the node's clock was ahead then.
 */
import { EXIT } from '../../src/runtime/exit/exit-code.ts';
import type { ObservedPod } from '../plan/observed.ts';
import { CONTAINER, INIT_CONTAINER } from '../resources/names.ts';
import type { ContainerStatus, Pod } from './kinds.ts';

/** Reasons of a waiting container that is starting normally. All others are errors. */
const STARTING = new Set(['ContainerCreating', 'PodInitializing', 'Pulling', '']);

/** A server answers within this time after the start of its container. */
export const START_MILLIS = 30_000;

/**
 * A repeated restore or fork that has run for this long no longer counts as failing, because it may
 * take hours. With the kubelet's first pause, this is below the deadline of a persistent problem.
 */
export const RESUMED_MILLIS = 10_000;

/** A deleted pod is gone within this time after its grace period. */
const END_MILLIS = 30_000;

/** What is needed besides a pod's status to derive its state. */
export interface PodContext {
  /** The current time, in RFC 3339. */
  readonly now: string;
  /** Why each StatefulSet, pod or claim makes no progress according to its Events, by its name. */
  readonly podErrors: ReadonlyMap<string, string>;
}

type State = Pick<
  ObservedPod,
  | 'state'
  | 'error'
  | 'overdue'
  | 'restoreFailed'
  | 'serverReady'
  | 'readinessMillis'
  | 'unreadyCause'
  | 'diskFailed'
  | 'lastTermination'
  | 'refusesVolume'
  | 'stuckTerminating'
>;

/** The state, and the error if the pod does not run. */
export function podStateOf(pod: Pod, context?: PodContext): State {
  const now = Date.parse(context?.now ?? '');
  const own = { ...ownStateOf(pod, now), ...terminatingState(pod, now) };
  if (own.state === 'starting') return { ...own, error: context?.podErrors.get(pod.metadata?.name ?? '') ?? null };
  const server = pod.status?.containerStatuses?.find(({ name }) => name === CONTAINER);
  return { ...own, ...serverState(own, server ?? {}, now), ...readinessOf(pod, own, now) };
}

function readinessOf({ status }: Pod, { state }: State, now: number): Partial<State> {
  const { lastTransitionTime = '', message = '' } = status?.conditions?.find(({ type }) => type === 'Ready') ?? {};
  const readinessMillis = Math.abs(now - Date.parse(lastTransitionTime));
  return {
    ...(!Number.isNaN(readinessMillis) && { readinessMillis }),
    ...(state === 'running' && message !== '' && { unreadyCause: message.slice(0, MESSAGE_LENGTH_MAX) }),
  };
}

function serverState(pod: State, { state = {}, lastState = {}, ready }: ContainerStatus, now: number): Partial<State> {
  const ended = state.terminated ?? lastState.terminated;
  if (pod.state === 'failing') return ended?.exitCode === EXIT.identity ? { refusesVolume: true } : {};
  const lastTermination = ended === undefined ? null : describeEnd(ended);
  const isUnready = pod.state === 'running';
  return {
    ...(lastTermination === null ? {} : { lastTermination }),
    ...(isUnready && ready === true ? { serverReady: true } : {}),
    ...(isUnready && Math.abs(now - Date.parse(state.running?.startedAt ?? '')) >= START_MILLIS
      ? { overdue: true }
      : {}),
  };
}

function terminatingState({ metadata = {}, spec }: Pod, now: number): Pick<State, 'stuckTerminating'> {
  // The deletion timestamp is the end of the grace period.
  const { name = '', namespace = '', deletionTimestamp, finalizers = [] } = metadata;
  const isLate = now - Date.parse(deletionTimestamp ?? '') >= END_MILLIS;
  if (!isLate) return {};
  const remedy =
    finalizers.length > 0
      ? `Check the controllers of its finalizers: ${finalizers.join(', ')}`
      : `Its volume or its node ${spec?.nodeName ?? ''} may hang. Repair or shut down that node. If the pod stays, run "kubectl delete pod ${name} --namespace ${namespace} --force"`;
  return { stuckTerminating: `pod ${name} is still terminating, although its grace period is over. ${remedy}` };
}

function ownStateOf({ spec, status = {} }: Pod, now: number): State {
  const { phase = 'Pending', conditions = [], containerStatuses = [], initContainerStatuses = [] } = status;
  if (phase === 'Failed' || phase === 'Succeeded') {
    return { state: 'failing', error: describe(status.reason ?? `phase ${phase}`, status.message) };
  }
  if ((spec?.nodeName ?? '') === '') {
    const scheduled = conditions.find(({ type }) => type === 'PodScheduled');
    return { state: 'unscheduled', error: describe(scheduled?.reason, scheduled?.message) };
  }
  const container = containerStatuses.find(({ name }) => name === CONTAINER);
  const injected = injectedFailure(initContainerStatuses, container, now);
  if (injected !== null) return injected;
  const fork = initContainerStatuses.find((one) => isInitContainer(one) && one.state?.terminated?.exitCode !== 0);
  if (fork !== undefined) return initStateOf(fork, now);
  const ready = conditions.some(({ type, status: value }) => type === 'Ready' && value === 'True');
  return containerStateOf(container, ready);
}

/**
 * A sidecar is an init container too. Once the server runs, its failure only makes the pod unready.
 */
function injectedFailure(
  all: readonly ContainerStatus[],
  server: ContainerStatus | undefined,
  now: number,
): State | null {
  if (server?.state?.running ?? server?.state?.terminated) return null;
  for (const one of all) {
    if (isInitContainer(one) || one.ready === true || one.state?.terminated?.exitCode === 0) continue;
    const { state, error } = initStateOf(
      one,
      now,
      ({ reason = 'Ended', exitCode }) => `${reason} (exit code ${exitCode})`,
    );
    if (state === 'failing') return { state, error: `init container ${one.name}: ${error}` };
  }
  return null;
}

function containerStateOf(container: ContainerStatus | undefined, ready: boolean): State {
  const { waiting, running, terminated } = container?.state ?? {};
  if (running !== undefined && running !== null) return { state: ready ? 'ready' : 'running', error: null };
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

/** Returns the state of a pod that waits for this init container. */
function initStateOf({ name, state = {}, lastState = {} }: ContainerStatus, now: number, inWords = describeEnd): State {
  const ended = state.terminated ?? lastState.terminated;
  if (ended !== undefined) {
    const isOfRestore = name === INIT_CONTAINER.restore && ended.exitCode !== 0;
    const correctable = isOfRestore ? ({ restoreFailed: true } as const) : {};
    const hasResumed = Math.abs(now - Date.parse(state.running?.startedAt ?? '')) >= RESUMED_MILLIS;
    if (hasResumed) return { state: 'starting', error: null, ...correctable };
    return {
      state: 'failing',
      error: inWords(ended),
      ...correctable,
      ...(ended.exitCode === EXIT.disk && { diskFailed: true }),
    };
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
  // The kernel kills without warning, so the log does not have the cause.
  const isOutOfMemory = ended.reason === 'OOMKilled';
  const advice = ended.exitCode === EXIT.disk ? '; if its volume is too small, raise spec.storage.size' : '';
  return describe(
    `${ended.reason ?? 'Ended'} (exit code ${ended.exitCode ?? 'unknown'}${advice})`,
    isOutOfMemory
      ? 'it ran out of memory; raise the memory in spec.resources'
      : causeIn(ended.message ?? '', ended.exitCode),
  );
}

/** The exit codes of SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE and SIGSEGV. */
const CRASHES: ReadonlySet<number> = new Set([132, 133, 134, 135, 136, 139]);
/** Every progress line has a rate as a column of its own, whatever it counts. */
const PROGRESS_RATE = / {2}[\d,]+\/s(?: |$)/;

/**
 * The termination message is the end of the log. The reason follows its JSON or progress lines. The
 * last of these lines is the reason only if the process has chosen to exit.
 */
function causeIn(log: string, exitCode = 0): string {
  const isSignal = exitCode > 128;
  if (isSignal && !CRASHES.has(exitCode)) return 'it was stopped from outside';
  const lines = log.trim().split('\n');
  const start = lines.findLastIndex((line) => line.startsWith('{') || PROGRESS_RATE.test(line)) + 1;
  return lines.slice(isSignal ? start : Math.min(start, lines.length - 1)).join('\n');
}

const MESSAGE_LENGTH_MAX = 500;

function describe(reason: string | undefined, message: string | undefined): string | null {
  const text = [reason, message?.trim()].filter((part) => part !== undefined && part !== '').join(': ');
  return text === '' ? null : text.slice(0, MESSAGE_LENGTH_MAX);
}
