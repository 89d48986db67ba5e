/**
 * Formats consumer groups for people.
 */
import type { ConsumerGroup } from '../../client/index.ts';
import { removalWarning, waitsUntilDue } from '../../domain/consumer-group.ts';
import { grouped, oneLine, renderTable } from '../table.ts';
import { settingsText } from './settings-flags.ts';
import { counted, describeDuration } from '../../lib/text/quantities.ts';

/** One row for each consumer group. */
export function groupsTable(groups: readonly ConsumerGroup[]): string {
  const columns = [
    { title: 'name' },
    { title: 'events' },
    { title: 'strategy' },
    { title: 'consumers', align: 'right' as const },
    { title: 'lag', align: 'right' as const },
    { title: 'lag time', align: 'right' as const },
    { title: 'parked', align: 'right' as const },
  ];
  const rows = groups.map((group) => [
    oneLine(group.name, 60),
    oneLine(describeSource(group), 60),
    group.settings.strategy,
    grouped(group.consumers.length),
    lagText(group),
    age(group.lagMillis),
    grouped(group.parked),
  ]);
  return [renderTable(columns, rows), ...groups.flatMap(remarksOn).map((line) => oneLine(line, Infinity))].join('\n');
}

/** Returns what the numbers in a row of the table do not show. */
function remarksOn({ name, stall, stopped, sourceWarning, startWarning, nextDueTime }: ConsumerGroup): string[] {
  return [
    ...(stall === null ? [] : [`${name} is stalled: ${stall.message}`]),
    ...(stopped === true ? [`${name} is stopped`] : []),
    ...[sourceWarning, startWarning].flatMap((warning) => (warning === undefined ? [] : `${name}: ${warning}`)),
    ...(nextDueTime === undefined ? [] : [`${name} has an event that becomes due at ${nextDueTime.toISOString()}`]),
  ];
}

/** A consumer group with its consumers. */
export function groupText(group: ConsumerGroup): string {
  const { settings, settledUntil, stall, fromTime, sourceWarning, startWarning, replaying = 0 } = group;
  const hasDelay = waitsUntilDue(settings);
  const events = `${hasDelay ? 'due ' : ''}${group.lagEvents === 1 ? 'event' : 'events'}`;
  const place = 'stream' in group.source ? 'revision' : 'position';
  const settled = settledUntil === null ? 'nothing yet' : `until ${place} ${grouped(settledUntil)}`;
  const lines = [
    ['group', group.name],
    ...(stall === null ? [] : [['stalled', `${stall.reason}: ${stall.message}`]]),
    ...(group.stopped === true ? [['stopped', 'it delivers nothing until "graveyar groups start"']] : []),
    ['events', describeSource(group)],
    ...[sourceWarning, startWarning].flatMap((warning) => (warning === undefined ? [] : [['warning', warning]])),
    ...(fromTime === undefined ? [] : [['from time', fromTime.toISOString()]]),
    ['strategy', settings.strategy === 'by-tag' ? `by-tag, ${settings.tagPrefix}…` : settings.strategy],
    ...(settings.dueAt === undefined ? [['settled', settled]] : []),
    ['lag', `${lagText(group)} ${events}, ${age(group.lagMillis)}`],
    ...delayLines(group),
    ['in flight', grouped(group.inFlight)],
    // Beside a delay, "delayed" would seem to count the events that are not due yet.
    [hasDelay ? 'to retry' : 'delayed', grouped(group.delayed)],
    ['redelivered', grouped(group.redeliveries)],
    ['parked', grouped(group.parked)],
    ...(replaying > 0 ? [['replay', `${counted(replaying, 'event')} left`]] : []),
    ['settings', settingsText(settings)],
    ...webhookLines(group),
  ];
  const facts = lines.map(([title = '', value = '']) => `${title.padEnd(12)} ${oneLine(value, Infinity)}`).join('\n');
  if (group.consumers.length === 0) return `${facts}\n\nno consumers`;
  const rows = group.consumers.map(({ name, inFlight }, at) => [
    name === '' ? `consumer ${at + 1}` : oneLine(name, 60),
    grouped(inFlight),
  ]);
  return `${facts}\n\n${renderTable([{ title: 'consumer' }, { title: 'in flight', align: 'right' }], rows)}`;
}

function delayLines(group: ConsumerGroup): string[][] {
  if (!waitsUntilDue(group.settings)) return [];
  const warning = removalWarning(group);
  return [
    ...(group.waitingEvents === undefined ? [] : [['not due yet', counted(group.waitingEvents, 'event')]]),
    ['next due', group.nextDueTime?.toISOString() ?? 'no event found'],
    ...(warning === null ? [] : [['warning', warning]]),
  ];
}

function webhookLines({ webhook }: ConsumerGroup): string[][] {
  if (webhook === undefined) return [];
  const { url, batchMax, requestsMax, refusals, overlapMillis } = webhook;
  return [
    ['webhook', `${url} --batch ${batchMax} --requests ${requestsMax} --refusals ${refusals.join(',') || '""'}`],
    ['owner', webhook.owner],
    ['headers', webhook.headerNames.join(', ')],
    ['trusts', webhook.hasAuthority ? 'only the certificate authorities that are set for this webhook' : ''],
    ['old secret', overlapMillis > 0 ? `also signs requests for another ${age(overlapMillis)}` : ''],
  ].filter(([, value]) => value !== '');
}

function describeSource({ source }: ConsumerGroup): string {
  if ('stream' in source) return `stream ${source.stream}`;
  const { filter } = source;
  if (filter === undefined) return 'all';
  if (filter.kind !== 'query') return `${filter.kind} ${'prefix' in filter ? filter.prefix : filter.pattern}`;
  const items = filter.query.items.map(({ types, tags }) => [...types, ...tags.map((tag) => `#${tag}`)].join(' '));
  return items.join(' or ') + (filter.streamPrefix === undefined ? '' : ` in ${filter.streamPrefix}*`);
}

function lagText({ lagEvents, lagIsUpperBound }: ConsumerGroup): string {
  return `${lagIsUpperBound ? 'at most ' : ''}${grouped(lagEvents)}`;
}

/** Formats an age, rounded to a unit that suits it. */
export function age(millis: number): string {
  if (millis < 120_000) return `${Math.round(millis / 100) / 10} s`;
  const unit = [86_400_000, 3_600_000].find((one) => millis >= 2 * one) ?? 60_000;
  return describeDuration(Math.round(millis / unit) * unit);
}
