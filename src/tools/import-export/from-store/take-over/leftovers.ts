/**
 * Deletes the projections and consumer groups that an earlier take-over has brought, and that the
 * source has deleted since. It needs no notes of that take-over, which may have been interrupted.
 *
 * Invariants: whatever was changed or used in this store stays, and no output is erased.
 */
import type { ConsumerGroup } from '../../../../client/index.ts';
import { groupStreams } from '../../../../domain/consumer-group.ts';
import { isImportEvent } from '../../../../jobs/consumer-groups/state/checkpoint-event.ts';
import { GROUPS_STREAM, readChange } from '../../../../jobs/consumer-groups/state/records.ts';
import { RESULTS_PREFIX } from '../../../../jobs/projections/output.ts';
import { parseObject } from '../../../../lib/text/raw-members.ts';
import { readEdge } from '../../read-streams.ts';
import { unlessHidden } from '../settle-streams.ts';
import type { TakeOverContext } from './context.ts';
import { textOf } from './projection-records.ts';

const DELETED = 'is deleted here, because the source has deleted it';

/** `present` has the names of the source's projections. */
export async function removeProjections(context: TakeOverContext, present: ReadonlySet<string>): Promise<void> {
  const { client, source, findings, dryRun, isInUse } = context;
  for (const { name, imported } of await client.serverProjections.list()) {
    if (!imported || present.has(name)) continue;
    const { script, emit, version, status, handledEvents } = await client.serverProjections.get(name);
    // A repeated take-over raises the version too, if it brings a newer script.
    const last = await source.last(RESULTS_PREFIX + name);
    const { query, emitEnabled = false } = (last && parseObject(textOf(last.data))) ?? {};
    const isChanged = version > 0 && (script !== query || emit !== emitEnabled);
    const hasRun = handledEvents > 0 || (status !== 'stopped' && status !== 'deleting');
    const about = findings.about('projection', `the projection "${name}"`);
    if (isInUse || isChanged || hasRun) {
      const cause = isInUse ? 'this store is in use' : 'it was changed or started here';
      about.needsAttention(`was deleted in the source, but stays, because ${cause}`);
      continue;
    }
    if (!dryRun) await client.serverProjections.delete(name);
    about.note(`${DELETED}; its output stays`);
  }
}

/** `present` has the names that the source's persistent subscriptions have here. */
export async function removeGroups(context: TakeOverContext, present: ReadonlySet<string>): Promise<void> {
  const { client, findings, dryRun, isInUse } = context;
  if (isInUse) return;
  for await (const group of client.groups.list()) {
    if (!group.name.includes('::') || present.has(group.name)) continue;
    const about = findings.about('subscription', `Persistent subscription "${group.name}"`);
    const isLeftover = await unlessHidden(isAsImported(context, group), () => null);
    if (isLeftover === true) {
      if (!dryRun) await client.groups.delete(group.name);
      about.note(`${DELETED}.`);
    } else {
      const cause =
        isLeftover === null
          ? 'only an administrator can check whether it was used in this store'
          : 'it was created, changed or consumed here';
      about.needsAttention(`is not in the source, but stays, because ${cause}.`);
    }
  }
}

/** Whether nobody has changed or consumed the consumer group since a take-over brought it. */
export async function isAsImported({ client }: TakeOverContext, { name, consumers }: ConsumerGroup): Promise<boolean> {
  const { event: checkpoint } = await readEdge(client, groupStreams(name).checkpoint);
  if (consumers.length > 0 || checkpoint === null || !isImportEvent(checkpoint)) return false;
  for await (const event of client.readStream(GROUPS_STREAM, { direction: 'backwards' })) {
    const change = readChange(event);
    if (change?.kind === 'created' && change.definition.name === name) return true;
    if (change?.kind === 'updated' && change.name === name) return false;
  }
  return false;
}
