/**
 * Manages server projections, and reads their states. Read models, which run in the application,
 * are in `read-models/`.
 */
import { randomUUID } from 'node:crypto';
import { TRIAL_OUTCOMES, trialLimits } from '../domain/projection-trial.ts';
import type { ServerProjectionTrial } from '../domain/projection-trial.ts';
import { PROJECTION_STATUSES } from '../domain/server-projection.ts';
import type { ServerProjection, ServerProjectionImport } from '../domain/server-projection.ts';
import * as wire from '../wire/gen/graveyar/v1/projections.ts';
import { callOf, checkBoolean, checkKeys, checkText, checkWhole } from './arguments.ts';
import type { CallOptions } from './client-options.ts';
import { malformed } from './cluster-state.ts';
import type { RpcCaller, UnaryMethodDefinition } from './connection/caller.ts';

/** Options of {@link ServerProjectionsClient.create}. */
export interface NewServerProjection extends CallOptions {
  /** Whether the script may call `emit` and `linkTo`. Default: false. */
  readonly emit?: boolean | undefined;
  /** Whether the projection waits for `start`. Default: false. */
  readonly stopped?: boolean | undefined;
  /** Runs the script under KurrentDB's rules. Default: false. */
  readonly kurrentRules?: boolean | undefined;
  /** Notes each stream that the script creates in `$projections-NAME-emittedstreams`. */
  readonly tracksStreams?: boolean | undefined;
}

/**
 * Options of {@link ServerProjectionsClient.ensure}. `stopped` counts only for a new projection.
 */
export interface ServerProjectionVersion extends Omit<NewServerProjection, 'tracksStreams'> {
  /** Versions count from 1. Raise the version with each change of the script or of its options. */
  readonly version: number;
  /** Resets an existing projection when it gets this version. Default: it keeps its states. */
  readonly reset?: boolean | undefined;
}

/** What is left out stays as it is. */
export interface ServerProjectionChange {
  readonly script?: string | undefined;
  readonly emit?: boolean | undefined;
  readonly kurrentRules?: boolean | undefined;
  /** Events before this position emit nothing, because an import has brought their output. */
  readonly emitFrom?: number | undefined;
  /**
   * The states and the position that the projection had in another store. The update rejects with
   * PROJECTION_EXISTS if the projection was started here.
   */
  readonly imported?: ServerProjectionImport | undefined;
  /** Also resets the projection, so that the new script never sees an old state. */
  readonly reset?: boolean | undefined;
}

/** What {@link ServerProjectionsClient.replace} can change. */
export type ServerProjectionEdit = Omit<ServerProjectionChange, 'emitFrom' | 'imported'>;

/** Options of {@link ServerProjectionsClient.try}. */
export interface ServerProjectionTrialOptions extends Omit<NewServerProjection, 'stopped' | 'tracksStreams'> {
  /** The most steps to return, from 1 to 1,000. Default: 100. */
  readonly limit?: number | undefined;
  /** The position at which the trial begins, without states. Default: 0. */
  readonly from?: number | undefined;
  /** Instead of `from`: begins where this projection is faulted or stopped, with its states. */
  readonly resume?: boolean | undefined;
}

/** Options of {@link ServerProjectionsClient.state}. */
export interface ServerProjectionStateOptions extends CallOptions {
  /** The stream id with `foreachStream`, or the key of `partitionBy`. */
  readonly partition?: string | undefined;
  /** Waits until the state includes the event at this position, or all events that are stored. */
  readonly atLeast?: number | 'end' | null | undefined;
}

/** The state of one partition. */
export interface ServerProjectionState<State = unknown, Result = State> {
  /** It is undefined if the partition has no state. */
  readonly state: State | undefined;
  /** The state after `transformBy`. It is also undefined if `filterBy` has refused it. */
  readonly result: Result | undefined;
  /** The state includes at least the events up to this position. */
  readonly position: number | null;
}

const SERVICE = wire.ProjectionsService;
const EDIT_KEYS = ['script', 'emit', 'kurrentRules', 'reset'] as const;

/** A call that names a missing projection rejects with the code PROJECTION_NOT_FOUND. */
export class ServerProjectionsClient {
  readonly #caller: RpcCaller;

  constructor(caller: RpcCaller) {
    this.#caller = caller;
  }

  /**
   * Creates a projection from JavaScript or TypeScript. It begins with the first event, and runs
   * with the caller's rights. Rejects with the code PROJECTION_EXISTS when its name is taken.
   * @example await client.serverProjections.create('totals', await readFile('totals.js', 'utf8'));
   */
  async create(name: string, script: string, options: NewServerProjection = {}): Promise<void> {
    const call = callOf(options, ['emit', 'stopped', 'kurrentRules', 'tracksStreams']);
    const emit = checkBoolean(options.emit ?? false, 'emit');
    const stopped = checkBoolean(options.stopped ?? false, 'stopped');
    const kurrentRules = checkBoolean(options.kurrentRules ?? false, 'kurrentRules');
    const tracksStreams = checkBoolean(options.tracksStreams ?? false, 'tracksStreams');
    const request = {
      name,
      script: checkText(script, 'script'),
      emit,
      stopped,
      kurrentRules,
      tracksStreams,
      id: randomUUID(),
    };
    await this.#change(SERVICE.createProjection, request, call);
  }

  /**
   * Creates a projection, or updates it to a higher version. A lower version changes nothing, so
   * every instance of a service can call this at its start. Resolves to the version that the
   * projection has then. Rejects with the code PROJECTION_CHANGED if this version had another
   * script.
   * @example await client.serverProjections.ensure('totals', 'fromAll().when({})', { version: 1 });
   */
  async ensure(name: string, script: string, options: ServerProjectionVersion): Promise<number> {
    const call = callOf(options, ['version', 'reset', 'emit', 'stopped', 'kurrentRules']);
    const request: wire.EnsureProjectionRequest = {
      name: checkText(name, 'name'),
      script: checkText(script, 'script'),
      version: checkWhole(options.version, 'version', 1),
      reset: checkBoolean(options.reset ?? false, 'reset'),
      emit: checkBoolean(options.emit ?? false, 'emit'),
      stopped: checkBoolean(options.stopped ?? false, 'stopped'),
      kurrentRules: checkBoolean(options.kurrentRules ?? false, 'kurrentRules'),
    };
    return (await this.#caller.call(SERVICE.ensureProjection, request, call, 'append')).deployedVersion;
  }

  /**
   * Changes a projection, which keeps its states and its position. The caller becomes its owner.
   * After {@link ensure}, another script is refused with the code PROJECTION_CHANGED.
   */
  async update(name: string, change: ServerProjectionChange, options: CallOptions = {}): Promise<void> {
    checkKeys(change, [...EDIT_KEYS, 'emitFrom', 'imported'], 'change');
    const edit = checkEdit(change);
    const emitFrom = change.emitFrom === undefined ? undefined : checkWhole(change.emitFrom, 'emitFrom');
    const request = { ...edit, name, emitFrom, imported: change.imported };
    await this.#change(SERVICE.updateProjection, request, options);
  }

  /**
   * Like {@link update}, but rejects with the code PROJECTION_CHANGED if the projection has changed
   * since {@link get} returned the etag. A missing etag is refused. Resolves to the new etag.
   */
  async replace(
    name: string,
    etag: ServerProjection['etag'],
    change: ServerProjectionEdit,
    options: CallOptions = {},
  ): Promise<string> {
    checkKeys(change, EDIT_KEYS, 'change');
    const request = { ...checkEdit(change), name: checkText(name, 'name'), etag: checkText(etag, 'etag') };
    return (await this.#caller.call(SERVICE.replaceProjection, request, options, 'append')).etag;
  }

  /**
   * Runs a script as {@link create} would, and stores nothing. The name may be taken. An event that
   * the script cannot handle is a part of the report, and no rejection.
   */
  async try(name: string, script: string, options: ServerProjectionTrialOptions = {}): Promise<ServerProjectionTrial> {
    const call = callOf(options, ['emit', 'kurrentRules', 'limit', 'from', 'resume']);
    const request: wire.TryProjectionRequest = {
      name: checkText(name, 'name'),
      script: checkText(script, 'script'),
      emit: checkBoolean(options.emit ?? false, 'emit'),
      kurrentRules: checkBoolean(options.kurrentRules ?? false, 'kurrentRules'),
      limit: checkWhole(options.limit ?? trialLimits.defaultSteps, 'limit', 1, trialLimits.steps),
      from: checkWhole(options.from ?? 0, 'from'),
      resume: checkBoolean(options.resume ?? false, 'resume'),
    };
    const { knowsResume: _, ...report } = await this.#caller.call(SERVICE.tryProjection, request, call);
    // A later release may have more limits.
    return { ...report, ...failureOf(report), outcome: TRIAL_OUTCOMES[report.outcome - 1] ?? 'size-limit' };
  }

  /** Starts a stopped projection. A faulted projection tries its event again. */
  start(name: string, options: CallOptions = {}): Promise<void> {
    return this.#change(SERVICE.startProjection, { name }, options);
  }

  /** Stops a projection. Its states stay readable. */
  stop(name: string, options: CallOptions = {}): Promise<void> {
    return this.#change(SERVICE.stopProjection, { name }, options);
  }

  /**
   * Erases the states, results and emitted events, and begins again with the first event. A long
   * reset goes on after the call, with the status `resetting`.
   */
  reset(name: string, options: CallOptions = {}): Promise<void> {
    return this.#change(SERVICE.resetProjection, { name }, options);
  }

  /** Lets a faulted projection go on after the event at `fault.position`. */
  async skip(name: string, position: number, options: CallOptions = {}): Promise<void> {
    await this.#change(SERVICE.skipProjectionEvent, { name, position: checkWhole(position, 'position') }, options);
  }

  /**
   * Deletes a projection and erases its states. Its results and emitted events stay, unless
   * `eraseOutput` is set. Succeeds when there is none.
   */
  async delete(name: string, options: CallOptions & { readonly eraseOutput?: boolean } = {}): Promise<void> {
    const call = callOf(options, ['eraseOutput']);
    const eraseOutput = checkBoolean(options.eraseOutput ?? false, 'eraseOutput');
    await this.#change(SERVICE.deleteProjection, { name, eraseOutput }, call);
  }

  /** Returns a projection with its script, status and lag. */
  async get(name: string, options: CallOptions = {}): Promise<ServerProjection> {
    const { projection } = await this.#caller.call(SERVICE.getProjection, { name: checkText(name, 'name') }, options);
    return projectionOf(projection);
  }

  /** Returns the projections that the caller may read, sorted by name. */
  async list(options: CallOptions = {}): Promise<ServerProjection[]> {
    return (await this.#caller.call(SERVICE.listProjections, {}, options)).projections.map(projectionOf);
  }

  /**
   * Returns the state of a partition. With `atLeast`, it rejects with the code PROJECTION_NOT_READY
   * if the projection is stopped, faulted or blocked before that position.
   */
  async state<State = unknown, Result = State>(
    name: string,
    options: ServerProjectionStateOptions = {},
  ): Promise<ServerProjectionState<State, Result>> {
    const { state, result, position } = await this.stateJson(name, options);
    return { state: parsed(state) as State | undefined, result: parsed(result) as Result | undefined, position };
  }

  /** Like {@link state}, but returns JSON text, in which integers beyond 2^53 keep their digits. */
  async stateJson(name: string, options: ServerProjectionStateOptions = {}): Promise<ServerProjectionState<string>> {
    const call = callOf(options, ['partition', 'atLeast']);
    const { partition = '', atLeast = null } = options;
    const request: wire.GetProjectionStateRequest = {
      name: checkText(name, 'name'),
      partition: checkText(partition, 'partition'),
      atLeast: atLeast === null || atLeast === 'end' ? undefined : checkWhole(atLeast, 'atLeast'),
      wait: atLeast === 'end',
    };
    const { state, result, position = null } = await this.#caller.call(SERVICE.getProjectionState, request, call);
    return { state: textOf(state), result: textOf(result), position };
  }

  /**
   * Yields the partitions that have a state, in no useful order. Each page has its own deadline.
   */
  async *partitions(name: string, options: CallOptions = {}): AsyncGenerator<string, void> {
    const request = { name: checkText(name, 'name'), pageToken: '' };
    do {
      const page = await this.#caller.call(SERVICE.listPartitions, request, options);
      yield* page.partitions;
      request.pageToken = page.nextPageToken;
    } while (request.pageToken !== '');
  }

  async #change<Request extends { readonly name: string }, Response>(
    method: UnaryMethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<void> {
    checkText(request.name, 'name');
    await this.#caller.call(method, request, options, 'append');
  }
}

function checkEdit(change: ServerProjectionEdit): Omit<wire.ReplaceProjectionRequest, 'name' | 'etag'> {
  const script = change.script === undefined ? undefined : checkText(change.script, 'script');
  const emit = change.emit === undefined ? undefined : checkBoolean(change.emit, 'emit');
  const kurrentRules =
    change.kurrentRules === undefined ? undefined : checkBoolean(change.kurrentRules, 'kurrentRules');
  return { script, emit, kurrentRules, reset: checkBoolean(change.reset ?? false, 'reset') };
}

function textOf(json: Uint8Array): string | undefined {
  return json.length === 0 ? undefined : new TextDecoder().decode(json);
}

function parsed(json: string | undefined): unknown {
  return json === undefined ? undefined : JSON.parse(json);
}

function projectionOf(message: wire.ServerProjection | undefined): ServerProjection {
  if (message === undefined) throw malformed();
  const { status, position = null } = message;
  return {
    ...message,
    // A later release may know more reasons why a projection does not run.
    status: PROJECTION_STATUSES[status - 1] ?? 'blocked',
    ...failureOf(message),
    position,
  };
}

function failureOf(message: Pick<wire.ServerProjection, 'error' | 'fault'>): Pick<ServerProjection, 'error' | 'fault'> {
  const { error = null, fault } = message;
  return { error, fault: fault === undefined ? null : { ...fault, line: fault.line ?? null } };
}
