/**
 * Takes over the states, results and position that a projection had in another store, in steps.
 *
 * Invariants: a projection never runs with only some of its states, and no import changes a
 * projection that has run here. So its cache is empty during an import.
 */
import { randomUUID } from 'node:crypto';
import type { StreamAppend } from '../../domain/append.ts';
import { limits } from '../../domain/limits.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { IMPORT_STEP, projectionError } from '../../domain/server-projection.ts';
import type { ServerProjectionImport } from '../../domain/server-projection.ts';
import { invalidArgument, validateText } from '../../domain/validate/validate-text.ts';
import { isJsonText } from '../../lib/text/json-scanner.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { outputEvent, partitionResultStream, RESULT_TAG, RESULTS_PREFIX, resultTag, validateTarget } from './output.ts';
import type { OwnerRights } from './owner-rights.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import type { WriteParts } from './progress.ts';
import { ANY } from './records.ts';
import type { Checkpoint, Definition, StoredProjection } from './records.ts';
import { scriptLimits } from './sandbox/script.ts';
import type { ScriptDefinition } from './sandbox/script.ts';
import type { States } from './states.ts';

type Subject = Omit<StoredProjection, 'revision'>;

interface Target extends WriteParts {
  readonly pipeline: Pick<EventPipeline, 'append' | 'appendSequence'>;
  readonly definition: Definition;
  readonly script: ScriptDefinition;
  readonly states: States;
  readonly rights: OwnerRights;
}

const RESULT_TYPES = ['Result', 'ResultRemoved', LINK_TYPE];

/** Throws INVALID_ARGUMENT. `end` is the end of the store. */
export function validateImport({ states, results, resumeAt = 0, rebuilds }: ServerProjectionImport, end: number): void {
  const { itemsMax, bytesMax } = IMPORT_STEP;
  if (resumeAt > end) throw invalidArgument('imported.resume_at', 'is beyond the end of the store', `at most ${end}`);
  const items = [...states, ...results];
  if (rebuilds === true && items.length + resumeAt > 0)
    throw invalidArgument('imported.rebuilds', 'cannot be combined with other fields');
  if (items.length > itemsMax || items.reduce((sum, item) => sum + importedBytes(item), 0) > bytesMax) {
    throw invalidArgument('imported', 'is too large', `at most ${itemsMax} items and ${bytesMax} bytes`);
  }
  for (const json of states.flatMap(({ state, result }) => [state, result])) {
    validateText(json, 0, scriptLimits.stateBytes, () => 'imported.states');
    if (json !== '' && !isJsonText(json)) throw invalidArgument('imported.states', 'has text that is not JSON');
  }
  for (const { type, text, revision } of results) {
    if (revision > limits.importedRevision)
      throw invalidArgument(
        'imported.results',
        'has a revision that is too high',
        `at most ${limits.importedRevision}`,
      );
    validateText(text, 0, scriptLimits.stateBytes, () => 'imported.results');
    if (RESULT_TYPES.includes(type)) continue;
    throw invalidArgument('imported.results', 'has an event of another type', RESULT_TYPES.join(', '));
  }
}

/** Returns what a state or result counts towards the size of a step. */
export function importedBytes(item: Readonly<Record<string, string | number>>): number {
  return Buffer.byteLength(Object.values(item).join(''));
}

/** Throws PROJECTION_EXISTS if the projection was started since its creation or last reset. */
export function checkImportable({ definition, checkpoint: { imported, isStarted, end, clearing } }: Subject): void {
  const hasRun = imported === null ? isStarted || end > 0 : imported === 'started';
  if (!hasRun && clearing === null) return;
  throw projectionError(
    'PROJECTION_EXISTS',
    definition.name,
    'has already been started or is being reset, so states cannot be imported into it',
  );
}

/** Returns the change that starts a projection. Throws PROJECTION_NOT_READY during an import. */
export function starting({ definition, checkpoint: { imported, clearing } }: Subject): Partial<Checkpoint> {
  if (imported === 'incomplete' && clearing === null) {
    const advice = 'import again, or reset it to rebuild its states from the events';
    throw projectionError('PROJECTION_NOT_READY', definition.name, `was not imported completely; ${advice}`);
  }
  return { isStarted: true, imported: imported && 'started' };
}

/** Returns what a step changes in the checkpoint. */
export async function importProgress(
  { resumeAt, rebuilds }: ServerProjectionImport,
  store: StoreReads,
): Promise<Partial<Checkpoint>> {
  let importedAt = 0;
  for await (const [newest] of store.readAll(store.appliedEnd - 1, 'backwards')) {
    importedAt = newest?.createdAt ?? 0;
    if (importedAt > 0) break;
  }
  if (rebuilds === true) return { importedAt };
  const imported = resumeAt === undefined ? 'incomplete' : 'complete';
  return { imported, importedAt, end: resumeAt ?? 0, backlog: null };
}

/** Returns the parts that store the states of a step. */
export async function stateParts(step: ServerProjectionImport, target: Target): Promise<StreamAppend[]> {
  const { states, script } = target;
  const given = new Map(step.states.map((one) => [one.partition || (script.sharedPartition ?? ''), one]));
  const absent = await states.neverStored([...given.keys()]);
  return [...given].flatMap(([partition, { state, result }]) => {
    if (state === '' && absent.has(partition)) return [];
    return states.parts(partition, { state: oneLine(state), result: oneLine(result), from: 0 }, absent.has(partition));
  });
}

/** Tabs and line breaks separate the fields of a stored state. In JSON, they are only spacing. */
function oneLine(json: string): string | null {
  return json.replace(/[\t\n\r]/g, '') || null;
}

/**
 * Stores the results as the projection's own output, so that resets and erasures find them. They
 * need no fence, because each names its revision. Rejects if the owner may not write them.
 */
export async function appendResults({ results }: ServerProjectionImport, target: Target): Promise<void> {
  const { definition, script, store, rights, pipeline, signal } = target;
  const given = new Map(results.map((one) => [partitionResultStream(definition, script, one.partition), one]));
  const { heads } = await store.loadForDecision({ streams: new Map([...given.keys()].map((id) => [id, []])) });
  const parts: StreamAppend[] = [];
  for (const [streamId, { partition, revision, type, text: data }] of given) {
    // A jump to a revision removes the earlier events, which must not be those of an application.
    if (!streamId.startsWith(`${RESULTS_PREFIX}${definition.name}-`)) continue;
    if ((heads.get(streamId)?.lastRevision ?? -1) >= revision) continue;
    validateTarget(definition, streamId, 'imported.results');
    await rights.checkAppend(streamId);
    const tag = partition === '' ? RESULT_TAG : resultTag(definition, partition);
    const event = outputEvent(definition, { streamId, type, data, metadata: '' }, { id: randomUUID(), ancestors: [] }, [
      tag,
    ]);
    parts.push({ streamId, events: [event], expectedVersion: ANY, firstRevision: revision });
  }
  // A sequence ends before a refused part, and the next call then rejects with the reason.
  for (let done = 0; done < parts.length;) {
    done += (await pipeline.appendSequence({ streams: parts.slice(done) }, signal)).length;
  }
}
