/**
 * Takes over the persistent subscriptions of KurrentDB as consumer groups. One that has been used
 * in this store stays as it is.
 */
import * as z from 'zod';
import { GroupExistsError } from '../../../../client/index.ts';
import { validateGroupSettings, validateGroupSource } from '../../../../domain/consumer-group.ts';
import type { GroupSource } from '../../../../domain/consumer-group.ts';
import { compileFilter } from '../../../../domain/query/compiled-filter.ts';
import { derivedFilter } from '../../../../domain/query/derived-stream.ts';
import { invalidArgument } from '../../../../domain/validate/validate-text.ts';
import {
  readSettings,
  toGroupSettings,
  writeAnnotation,
} from '../../../../grpc/kurrent/consumer-groups/group-settings.ts';
import type { PersistentSettings } from '../../../../grpc/kurrent/consumer-groups/group-settings.ts';
import { ALL, checkTarget, nameOf } from '../../../../wire/kurrent/group-target.ts';
import { readFilter } from '../../../../wire/kurrent/read-filter.ts';
import { decodeObject } from '../../../../lib/text/raw-members.ts';
import type { TakeOverContext } from './context.ts';
import { removeGroups } from './leftovers.ts';
import { placeParked, readParked } from './parked-links.ts';
import { unlessRefused } from './refusals.ts';
import { planStart } from './subscription-start.ts';
import type { PlannedGroup } from '../rights/access-plan.ts';

const KIND = 'subscription';
const CONFIG = '$persistentSubscriptionConfig';
const ENTRIES = z.object({ entries: z.array(z.looseObject({ stream: z.string(), group: z.string() })).default([]) });

/** The source leaves out what is 0 or false. */
const NUMBER = z.number().default(0);
const FLAG = z.boolean().default(false);
const ENTRY = z.object({
  stream: z.string(),
  group: z.string(),
  filter: z
    .object({ context: z.enum(['streamid', 'eventtype']), type: z.enum(['prefix', 'regex']), data: z.string() })
    .nullish(),
  startPosition: z.string().nullish(),
  startFrom: NUMBER,
  resolveLinkTos: FLAG,
  extraStatistics: FLAG,
  messageTimeout: NUMBER,
  maxRetryCount: NUMBER,
  liveBufferSize: NUMBER,
  historyBufferSize: NUMBER,
  readBatchSize: NUMBER,
  checkPointAfter: NUMBER,
  minCheckPointCount: NUMBER,
  maxCheckPointCount: NUMBER,
  maxSubscriberCount: NUMBER,
  namedConsumerStrategy: z.string().default('RoundRobin'),
});
type Entry = z.infer<typeof ENTRY>;

/** Returns the source that lets the consumers of a subscription go on. */
type FitSource = (group: PlannedGroup) => GroupSource;

/** Returns how many persistent subscriptions the source has. */
export async function takeOverSubscriptions(
  context: TakeOverContext,
  fit: FitSource = ({ source }) => source,
): Promise<number> {
  const config = await context.source.last(CONFIG);
  if (config === null) return 0;
  const entries = ENTRIES.safeParse(decodeObject(config.data)).data?.entries;
  if (entries === undefined)
    context.findings.needsAttention(
      KIND,
      `No persistent subscription can be taken over, because ${CONFIG} is invalid.`,
    );
  if (entries === undefined || !context.takesOver) return entries?.length ?? 0;
  const names = entries.map(({ stream, group }) => nameOf({ stream: context.streamName(stream) ?? stream, group }));
  await removeGroups(context, new Set(names));
  const kept = new Set(context.isInUse ? await Array.fromAsync(context.client.groups.list(), ({ name }) => name) : []);
  for (const entry of entries) {
    const subject = `Persistent subscription "${nameOf(entry)}"`;
    await unlessRefused(context, KIND, subject, () => takeOver(context, ENTRY.parse(entry), subject, kept, fit));
  }
  return entries.length;
}

/** `kept` names the consumer groups that must not change. */
async function takeOver(
  context: TakeOverContext,
  entry: Entry,
  subject: string,
  kept: ReadonlySet<string>,
  fit: FitSource,
): Promise<void> {
  const { stream, group } = entry;
  const about = context.findings.about(KIND, subject);
  const source = sourceOf(context, entry);
  validateGroupSource(source, 'source');
  const name = nameOf(checkTarget({ stream: source.kind === 'stream' ? source.streamId : stream, group }));
  const fitted = fit({ name, stream, source });
  if (kept.has(name)) {
    about.note('stays as it is, because this store is in use.');
    return;
  }
  const given = settingsOf(entry);
  const settings = toGroupSettings(given, null);
  validateGroupSettings(settings, 'settings');
  const start = entry.startPosition ?? String(entry.startFrom);
  const subscription = { stream, group, source, start, about };
  const findFirst = await planStart(context, subscription);
  // An event that is parked meanwhile lies after the start, because the start was read first.
  const links = await readParked(context, subscription);
  if (context.dryRun) return;
  const first = await findFirst();
  const parked = await placeParked(context, subscription, links, first);
  const events =
    fitted.kind === 'stream'
      ? { stream: fitted.streamId }
      : { includeSystem: fitted.includeSystem, ...(fitted.filter !== null && { filter: fitted.filter }) };
  const created = { ...events, settings, after: first === 0 ? null : first - 1 };
  try {
    await context.client.groups.importGroup(name, created, { annotation: writeAnnotation(given, start), parked });
  } catch (error) {
    if (!(error instanceof GroupExistsError)) throw error;
    about.needsAttention('stays as it is, because consumers have used it in this store.');
  }
}

function sourceOf({ streamName }: TakeOverContext, { stream, filter: given = null }: Entry): GroupSource {
  if (stream === ALL && given !== null) {
    const { context, type, data } = given;
    const expression = type === 'regex' ? { regex: data, prefix: [] } : { regex: '', prefix: data.split(',') };
    const filter = readFilter(
      context === 'eventtype'
        ? { $case: 'eventType', eventType: expression }
        : { $case: 'streamIdentifier', streamIdentifier: expression },
    );
    // This lets a dry run name an expression that the server would refuse.
    compileFilter(filter);
    return { kind: 'all', filter, includeSystem: true };
  }
  const filter = derivedFilter(stream);
  if (stream === ALL || filter !== null) return { kind: 'all', filter, includeSystem: stream === ALL };
  const streamId = stream.startsWith('$') ? null : streamName(stream);
  if (streamId === null) throw invalidArgument('stream', 'is not imported');
  return { kind: 'stream', streamId };
}

function settingsOf(entry: Entry): PersistentSettings {
  return readSettings({
    ...entry,
    resolveLinks: entry.resolveLinkTos,
    minCheckpointCount: entry.minCheckPointCount,
    maxCheckpointCount: entry.maxCheckPointCount,
    messageTimeout: { $case: 'messageTimeoutMs', messageTimeoutMs: entry.messageTimeout },
    checkpointAfter: { $case: 'checkpointAfterMs', checkpointAfterMs: entry.checkPointAfter },
    namedConsumerStrategy: 0,
    consumerStrategy: entry.namedConsumerStrategy,
  });
}
