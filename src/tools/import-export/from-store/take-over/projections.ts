/**
 * Creates the source's projections here, stopped. A take-over adds their states and positions.
 *
 * Invariant: a projection whose take-over has failed cannot be started until someone resets it.
 */
import { GraveyarError } from '../../../../client/index.ts';
import { isStoreError } from '../../../../domain/errors.ts';
import { validateProjectionName } from '../../../../domain/server-projection.ts';
import { RESULTS_PREFIX, resultStream } from '../../../../jobs/projections/output.ts';
import { Sandbox } from '../../../../jobs/projections/sandbox/sandbox.ts';
import type { ScriptDefinition } from '../../../../jobs/projections/sandbox/script.ts';
import { KURRENT_SCRIPTS, SYSTEM_NAMES, SYSTEM_SCRIPTS } from '../../../../jobs/projections/sandbox/system-scripts.ts';
import { warningText } from '../../../../jobs/projections/sandbox/warnings.ts';
import { readNewest } from '../../read-streams.ts';
import type { TakeOverContext } from './context.ts';
import { removeProjections } from './leftovers.ts';
import { checkPlace, placeAfter, readProgress } from './projection-places.ts';
import type { SourceProgress } from './projection-places.ts';
import { NotPortable, readDefinitions } from './projection-records.ts';
import type { SourceProjection } from './projection-records.ts';
import { copyStates } from './projection-states.ts';
import type { FindingsAbout } from '../findings.ts';

/** What has become of a projection of the source. */
export interface ImportedProjection {
  readonly name: string;
  readonly script: string;
  readonly emit: boolean;
  readonly tracksStreams: boolean;
  /** Whether it existed here already, under the default rules. */
  lacksKurrentRules?: boolean;
  /** The streams to which it writes results. `{0}` stands for a partition. */
  resultStreams?: readonly string[];
  /** Why it was not created, or null. */
  refusal: string | null;
}

/** A projection of the source that is being imported. */
interface PendingProjection extends SourceProjection {
  readonly outcome: ImportedProjection;
  readonly declared: ScriptDefinition;
}

/** A projection that this store or this user cannot have must not fail the import of the events. */
const REFUSALS: ReadonlySet<string> = new Set(['INVALID_ARGUMENT', 'PERMISSION_DENIED']);
/**
 * The settings of KurrentDB's system projections that match this store's behaviour, without
 * whitespace.
 */
const DEFAULT_QUERIES = ['', 'first-', '{"correlationIdProperty":"$correlationId"}'];

/** Returns the projections of the source's users, and reports what becomes of each. */
export async function takeOverProjections(context: TakeOverContext): Promise<ImportedProjection[]> {
  const all = await readDefinitions(context);
  if (context.takesOver) await removeProjections(context, new Set(all.map(({ name }) => name)));
  const system = all.filter(({ name }) => SYSTEM_NAMES.includes(name));
  const { outcomes, arrivals } = await createAll(
    context,
    all.filter((one) => !system.includes(one)),
  );
  const copied = new Map<PendingProjection, SourceProgress>();
  for (const one of arrivals) {
    await copy(context, one).then(
      (progress) => copied.set(one, progress),
      (error: unknown) => giveUp(context, one, error),
    );
  }
  // A projection may read the results of another, so positions come after all results.
  for (const [one, progress] of copied)
    await place(context, one, progress).catch((error: unknown) => giveUp(context, one, error));
  const enabled = arrivals.filter(({ settings }) => settings['enabled'] === true).map(({ name }) => `"${name}"`);
  if (context.takesOver && context.dryRun && enabled.length > 0) {
    const advice =
      'disable these projections in the source before the last import, or they are imported as inexact and may differ from the source';
    context.findings.needsAttention('projection', `${advice}: ${enabled.join(', ')}`);
  }
  for (const one of system) {
    const loss = one.settings['enabled'] === true ? await takeOverSystem(context, one) : null;
    if (loss !== null) about(context, one.name).needsAttention(loss);
  }
  if (context.takesOver && all.length > 0) {
    const advice = context.isInUse
      ? 'this import starts no projection; start any new one with: graveyar projections start NAME'
      : 'projections are imported as stopped; after the move, run: graveyar projections start --all';
    context.findings.needsAttention('projection', advice);
  }
  return outcomes;
}

function about({ findings }: TakeOverContext, name: string): FindingsAbout {
  return findings.about('projection', `the projection "${name}"`);
}

/** Returns the message of an error that concerns only one projection, and throws any other. */
function reasonOf(error: unknown): string {
  if (error instanceof NotPortable) return error.message;
  if ((error instanceof GraveyarError || isStoreError(error)) && REFUSALS.has(error.code)) return error.message;
  throw error;
}

function isTaken(error: unknown): boolean {
  return error instanceof GraveyarError && error.code === 'PROJECTION_EXISTS';
}

async function createAll(
  context: TakeOverContext,
  projections: readonly SourceProjection[],
): Promise<{ outcomes: ImportedProjection[]; arrivals: PendingProjection[] }> {
  const outcomes: ImportedProjection[] = [];
  const arrivals: PendingProjection[] = [];
  await using stack = new AsyncDisposableStack();
  // Scripts are loaded here too, so that a dry run finds those that cannot run.
  const sandbox = stack.adopt(new Sandbox(), (one) => one.close());
  for (const projection of projections) {
    const { name, settings } = projection;
    const { query, emitEnabled, trackEmittedStreams } = settings;
    const script = typeof query === 'string' ? query : '';
    const outcome: ImportedProjection = {
      name,
      script,
      emit: emitEnabled === true,
      tracksStreams: trackEmittedStreams === true,
      refusal: null,
    };
    outcomes.push(outcome);
    context.progress();
    try {
      if (script !== query) throw new NotPortable('its definition has an unknown format');
      validateProjectionName(name, true);
      const declared = (await sandbox.load(script, 0, true)).definition;
      if (declared.outputsResults) outcome.resultStreams = resultStreamsOf(name, declared);
      for (const warning of declared.warnings)
        about(context, name).needsAttention(`may behave differently in this store: ${warningText(warning)}`);
      const isNew = context.dryRun || (await create(context, outcome));
      const arrival = { ...projection, outcome, declared };
      if (isNew || !context.isInUse) {
        if (!context.dryRun) await begin(context, arrival);
        arrivals.push(arrival);
      } else about(context, name).needsAttention('stays as it is, because applications have appended to this store');
    } catch (error) {
      outcome.refusal = isTaken(error) ? null : reasonOf(error);
      if (outcome.refusal === null) about(context, name).note('has already run in this store, and stays as it is');
      else about(context, name).needsAttention(`was left out (--json has its script): ${outcome.refusal}`);
    }
  }
  return { outcomes, arrivals };
}

function resultStreamsOf(name: string, script: ScriptDefinition): string[] {
  const ofPartitions = script.partitionResultStream ?? `${RESULTS_PREFIX}${name}-{0}-result`;
  return [resultStream(name, script), ...(script.partitioning === 'none' ? [] : [ofPartitions])];
}

/** Returns false if the projection exists. */
async function create({ client, takesOver }: TakeOverContext, outcome: ImportedProjection): Promise<boolean> {
  const { name, script, emit, tracksStreams } = outcome;
  try {
    await client.serverProjections.create(name, script, { emit, tracksStreams, kurrentRules: true, stopped: true });
    outcome.lacksKurrentRules = false;
    return true;
  } catch (error) {
    if (!isTaken(error)) throw error;
    const existing = await client.serverProjections.get(name);
    if (existing.script !== script && !(takesOver && existing.imported))
      throw new NotPortable('it exists here with another script');
    outcome.lacksKurrentRules = !existing.kurrentRules;
    return false;
  }
}

/** Follows the creation at once, so that an interrupted take-over leaves nothing that can start. */
async function begin(
  context: TakeOverContext,
  { name, declared, outcome: { script, emit } }: PendingProjection,
): Promise<void> {
  const { serverProjections } = context.client;
  const imported = { states: [], results: [] };
  if (context.takesOver) {
    // If its position stays unknown, a reset must not emit the whole history again.
    await serverProjections.update(name, { script, emit, emitFrom: await endOfStore(context), imported });
  } else if (declared.handlesDeleted)
    await serverProjections.update(name, { imported: { ...imported, rebuilds: true } });
}

async function copy(context: TakeOverContext, one: PendingProjection): Promise<SourceProgress> {
  const { declared, outcome } = one;
  const progress = await readProgress(context, one, outcome.emit || declared.outputsResults);
  await checkPlace(context, progress.checkpoint);
  if (context.takesOver && !progress.isSecondEngine)
    await copyStates(context, one, progress, declared.partitioning === 'stream');
  return progress;
}

async function place(context: TakeOverContext, one: PendingProjection, progress: SourceProgress): Promise<void> {
  const { client, takesOver, dryRun } = context;
  const { checkpoint, ahead } = progress;
  await checkPlace(context, ahead);
  const resumeAt = dryRun ? 0 : await placeAfter(context, checkpoint);
  const emitFrom = dryRun ? 0 : Math.max(resumeAt, await placeAfter(context, ahead));
  if (!takesOver) {
    adviseEmitFrom(context, one, emitFrom);
    return;
  }
  const imported = progress.isSecondEngine ? undefined : { states: [], results: [], resumeAt };
  if (!dryRun) await client.serverProjections.update(one.name, { emitFrom, imported });
  if (imported === undefined) throw new NotPortable("the states of KurrentDB's projection engine V2 cannot be read");
  await reportExactness(context, one, progress);
  reportDifferences(context, one);
}

function adviseEmitFrom(
  context: TakeOverContext,
  { name, outcome, declared }: PendingProjection,
  position: number,
): void {
  const command = `graveyar projections update '${name}' --emit-from ${context.dryRun ? 'POSITION' : position}`;
  const repeats = `starting it emits the events again that it has emitted in the source, unless you first run: ${command}`;
  const writes = outcome.emit || declared.resultStream !== null;
  if (writes) about(context, name).needsAttention(`is stopped; ${repeats}`);
  else about(context, name).note('is stopped');
}

async function reportExactness(
  context: TakeOverContext,
  { name, settings, outcome }: PendingProjection,
  { checkpoint, ahead, wasReset }: SourceProgress,
): Promise<void> {
  const isEnabled = settings['enabled'] === true;
  // That is normal during a rehearsal, so one line names all such projections.
  if (isEnabled && context.dryRun) return;
  // Aborting stores the same settings as disabling, but no checkpoint.
  const status = (await context.source.projectionStatus(name)) ?? '';
  const hadNoInput = status === 'Stopped' && settings['checkpointsDisabled'] !== true;
  if (wasReset === true && ahead === null && outcome.emit) {
    const advice = 'to remove that output, let it catch up in the source before the last import';
    about(context, name).needsAttention(`was reset in the source, and emits again after its old output; ${advice}`);
  } else if (isEnabled || status.startsWith('Abort') || (checkpoint === null && !hadNoInput) || ahead !== null) {
    const start = checkpoint === null ? 'the first event' : 'its last checkpoint';
    const cause = isEnabled ? 'is enabled in the source' : 'has stopped without a final checkpoint';
    const advice = `${isEnabled ? '' : 'enable it, '}let it catch up and disable it in the source before the last import`;
    about(context, name).needsAttention(
      `is inexact (it may differ from the source), because it ${cause}: it continues from ${start}, without the events that were removed since then; ${advice}`,
    );
  } else if (checkpoint === null) about(context, name).note('has no states yet, and begins at the first event');
  else about(context, name).note('keeps its states and its position');
}

function reportDifferences(context: TakeOverContext, { name, settings, declared }: PendingProjection): void {
  if (declared.handlesDeleted)
    about(context, name).needsAttention(
      'gets no $deleted for streams that were deleted in the source after its checkpoint; later tombstones reach $deleted here, also under fromCategory',
    );
  if (declared.outputsResults && (declared.resultStream === null || declared.partitioning !== 'none')) {
    const access = 'streams that it creates here follow the default ACL';
    about(context, name).note(
      `keeps only the newest event of each result stream that begins with $projections-; ${access}`,
    );
  }
  // A source without authentication runs all projections as `$system`.
  if (!/\$admins|"\$system"/u.test(JSON.stringify(settings['runAs'] ?? '$admins'))) {
    about(context, name).needsAttention(
      'ran without the rights of an administrator, but runs with your rights in this store; its owner should update it',
    );
  }
}

async function giveUp(context: TakeOverContext, one: PendingProjection, error: unknown): Promise<void> {
  const risk = `which may skip or repeat output: ${reasonOf(error)}`;
  if (context.takesOver) {
    about(context, one.name).needsAttention(`loses its states, and starts only after a reset, ${risk}`);
    return;
  }
  if (one.outcome.emit) about(context, one.name).needsAttention(`is assumed to have handled all events, ${risk}`);
  adviseEmitFrom(context, one, context.dryRun ? 0 : await endOfStore(context));
}

async function endOfStore({ client }: TakeOverContext): Promise<number> {
  const last = await readNewest(client);
  return last === undefined ? 0 : last.position + 1;
}

/** Returns what applications lose. Categories and event types need no projection here. */
async function takeOverSystem(
  context: TakeOverContext,
  { name, settings: { query = '' } }: SourceProjection,
): Promise<string | null> {
  const script = KURRENT_SCRIPTS.get(name) ?? SYSTEM_SCRIPTS.get(name);
  if (script === undefined) return null;
  if (typeof query !== 'string' || !DEFAULT_QUERIES.includes(query.replace(/\s/g, ''))) {
    return `has the setting ${JSON.stringify(query)}, but this store knows only KurrentDB's default`;
  }
  if (!context.takesOver) return 'and its streams are not imported; enable it in this store, or use --take-over';
  try {
    const options = { emit: true, stopped: true, kurrentRules: KURRENT_SCRIPTS.has(name) };
    if (!context.dryRun) await context.client.serverProjections.create(name, script, options);
  } catch (error) {
    if (!isTaken(error)) return `was left out: ${reasonOf(error)}`;
  }
  const loss =
    'these streams lose their ACLs and their links to removed events, so readers cannot continue from a saved revision';
  return `builds its streams anew when you start it; ${loss}`;
}
