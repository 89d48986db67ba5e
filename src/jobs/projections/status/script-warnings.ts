/**
 * The warnings about a script: those of the sandbox, and those that depend on the store.
 */
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { metadataStreamOf, SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import type { Runner } from '../runner.ts';
import type { ScriptDefinition } from '../sandbox/script.ts';
import { SYSTEM_SCRIPTS } from '../sandbox/system-scripts.ts';
import { warningText } from '../sandbox/warnings.ts';
import { newestEvent, nullIfTombstoned } from '../store-events.ts';

/** Returns the texts for the status. */
export async function scriptWarnings(
  { definition, checkpoint, feed }: Pick<Runner, 'definition' | 'checkpoint' | 'feed'>,
  store: StoreReads,
): Promise<string[]> {
  const script = feed?.script.definition;
  const names = new Set([...(script?.warnings ?? []), ...checkpoint.warnings, ...(feed?.script.warnings ?? [])]);
  if (definition.lacksKurrentRules === true) names.add('own-rules');
  // A projection that was taken over goes on after its imported output.
  if (checkpoint.imported !== null || (checkpoint.emitFrom ?? 0) > 0) names.delete('earlier-output');
  if (script !== undefined && !SYSTEM_SCRIPTS.has(definition.name) && (await missesMetadata(script, store)))
    names.add('metadata');
  const list = script?.source?.streams.find((streamId) => streamId.startsWith('$category-'));
  if (script?.kurrentRules === true && list !== undefined) {
    if ((await newestEvent(store, list).catch(nullIfTombstoned))?.type === LINK_TYPE) names.add('stream-list');
  }
  return [...[...names].map(warningText), ...(await absentSourceWarnings(script, store))];
}

async function absentSourceWarnings(script: ScriptDefinition | undefined, store: StoreReads): Promise<string[]> {
  const reserved = script?.source?.streams.filter((streamId) => streamId.startsWith(SYSTEM_PREFIX)) ?? [];
  if (reserved.length === 0) return [];
  const { heads } = await store.loadForDecision({ streams: new Map(reserved.map((streamId) => [streamId, []])) });
  const absent = reserved.find((streamId) => !heads.has(streamId));
  if (absent === undefined) return [];
  const advice =
    "of KurrentDB's system streams, this store has only the streams of categories, event types, projection results and enabled system projections";
  return [`the source "${absent}" does not exist; ${advice}`];
}

/** Returns whether KurrentDB would pass the metadata of some stream to the script, as an event. */
async function missesMetadata({ kurrentRules, source, types }: ScriptDefinition, store: StoreReads): Promise<boolean> {
  if (!kurrentRules || source !== null || types !== null) return false;
  // The list begins after the metadata of the streams that begin with `$`.
  return (await store.listStreams(metadataStreamOf(''), metadataStreamOf('%'), 1)).length > 0;
}
