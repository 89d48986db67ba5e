/**
 * Translates a GraveyarConsumerGroup to a consumer group and its webhook.
 */
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { invalid } from '../../../src/client/arguments.ts';
import { hasDelay, relationOf } from '../../../src/client/consumer-groups/group-messages.ts';
import type { ConsumerGroup, NewGroup } from '../../../src/client/consumer-groups/group-messages.ts';
import type { WebhookSettings } from '../../../src/client/consumer-groups/webhook-messages.ts';
import { GroupExistsError, GroupNotFoundError } from '../../../src/client/errors.ts';
import { DEFAULT_WEBHOOK } from '../../../src/domain/consumer-group.ts';
import { dueAtConflict } from '../../../src/domain/due-at.ts';
import { declaredSettings } from '../../../src/domain/parked-policy.ts';
import { GROUP_RESOURCE } from '../../api/users/object-definitions.ts';
import type { Secret } from '../../observe/kinds.ts';
import { textIn } from '../../observe/read-secret.ts';
import { missingGrant } from '../allowed-grants.ts';
import type { Adapter, StoredObject } from './adapter.ts';

type Spec = z.output<typeof GROUP_RESOURCE.spec>;

export const groupAdapter: Adapter<Spec> = {
  resource: GROUP_RESOURCE,
  noun: 'consumer group',
  missingRight: ({ source }, _, rules) =>
    missingGrant(rules, 'group-admin', source.stream ?? `${source.streamPrefix ?? ''}*`),
  lossOf: () =>
    'changing its source or dueAt, or adding or removing a delay, discards its progress and its parked events',
  secretName: ({ webhook }) => webhook?.secretName,
  find: ({ client, name, call }) =>
    client.groups.get(name, call()).then(storedObjectOf, (error: unknown) => {
      if (error instanceof GroupNotFoundError) return null;
      throw error;
    }),
  async save({ client: { groups }, name, call }, spec, change, secret) {
    const { from, settings = {} } = spec;
    const webhook = webhookOf(spec, secret);
    const group: NewGroup = { ...sourceOf(spec), after: from === 'End' ? 'end' : null, settings, webhook };
    if (change === 'reset') {
      // The store checks the definition and the rights before it finds that the name is taken.
      await groups.create(name, group, call()).catch((error: unknown) => {
        if (!(error instanceof GroupExistsError)) throw error;
      });
      await groups.delete(name, call());
    }
    if (change !== 'update') return groups.create(name, group, call());
    if (webhook === undefined) await groups.removeWebhook(name, call());
    return groups.ensure(name, group, call());
  },
  remove: ({ client, name, call }) => client.groups.delete(name, call()),
};

function storedObjectOf(group: ConsumerGroup): StoredObject<Spec> {
  const { source, settings, webhook, stall, consumers, stopped = false } = group;
  const { dueAt } = settings;
  const activity = webhook === undefined && consumers.length === 0 ? 'no consumers' : 'running';
  const state = stall === null ? activity : 'stalled';
  return {
    basis: [source, hasDelay(settings), ...(dueAt === undefined ? [] : [dueAt])],
    owner: webhook?.owner ?? null,
    version: webhook?.version,
    progress: { state: stopped ? 'stopped' : state, lag: group.lagEvents, parked: group.parked },
    problem: stall && {
      reason: stall.reason === 'receiver' ? 'ReceiverUnavailable' : 'NotRunning',
      message: stall.message,
    },
    warnings: [group.sourceWarning, group.startWarning].filter((warning) => warning !== undefined),
    work: stopped
      ? undefined
      : webhook && {
          isIdle: group.lagEvents === 0,
          position: group.settledUntil ?? -1,
          handled: 0,
          hasAccepted: webhook.hasAccepted,
          isAtEvent: group.delayed > 0 || (webhook.hasAccepted === false && group.inFlight > 0),
        },
    hasBasisOf: (spec) =>
      ['same', 'more'].includes(relationOf(source, sourceOf(spec))) &&
      hasDelay(settings) === hasDelay(spec.settings) &&
      dueAtConflict(dueAt, spec.settings?.dueAt) === null,
    hasSettingsOf: (spec) =>
      relationOf(source, sourceOf(spec)) === 'same' &&
      isDeepStrictEqual(
        settings,
        declaredSettings({ ...spec.settings, ...(dueAt && { dueAt }) }, settings.parkedPolicy),
      ) &&
      hasWebhookOf(group, spec),
  };
}

function hasWebhookOf({ webhook, stall }: ConsumerGroup, spec: Spec): boolean {
  if (webhook === undefined || spec.webhook === undefined) return webhook === spec.webhook;
  // After a restore or the loss of its key, a webhook waits until it is saved again.
  if (stall?.reason === 'webhook') return false;
  const { url = webhook.url, batchMax, requestsMax, refusals } = { ...DEFAULT_WEBHOOK, ...spec.webhook };
  return isDeepStrictEqual(
    [URL.parse(webhook.url)?.origin, webhook.batchMax, webhook.requestsMax, new Set(webhook.refusals)],
    [URL.parse(url)?.origin, batchMax, requestsMax, new Set(refusals)],
  );
}

function sourceOf({ source }: Spec): NewGroup {
  const { stream, streamPrefix, streamRegex, typePrefix, typeRegex, query, all } = source;
  if (stream !== undefined) return { stream };
  if (streamPrefix !== undefined) return { filter: { kind: 'stream-prefix', prefix: streamPrefix } };
  if (streamRegex !== undefined) return { filter: { kind: 'stream-regex', pattern: streamRegex } };
  if (typePrefix !== undefined) return { filter: { kind: 'type-prefix', prefix: typePrefix } };
  if (typeRegex !== undefined) return { filter: { kind: 'type-regex', pattern: typeRegex } };
  if (query !== undefined) return { filter: { kind: 'query', query: { items: query } } };
  if (all === true) return {};
  throw invalid('spec.source', 'has no field that this operator knows', 'a newer operator');
}

function webhookOf({ webhook }: Spec, found: Secret | null): WebhookSettings | undefined {
  if (webhook === undefined) return undefined;
  const { secretName, url, ...numbers } = webhook;
  const required = (key: string): string => {
    if (textIn(found, key) !== '') return textIn(found, key).trim();
    throw invalid('spec.webhook.secretName', `Secret ${secretName} lacks the key ${key}`, 'a Secret with that key');
  };
  const lines = textIn(found, 'headers').match(/\S.*/g) ?? [];
  // A line without a colon gets an empty name, which the server refuses without quoting the line.
  const headers = lines.map((line) => [/^[^:]*(?=:)/.exec(line)?.[0] ?? '', line.replace(/^[^:]*:/, '')] as const);
  return {
    ...numbers,
    url: url ?? required('url'),
    secret: required('secret'),
    authority: textIn(found, 'ca.crt'),
    headers: Object.fromEntries(headers),
  };
}
