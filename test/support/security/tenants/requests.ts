/**
 * Requests for any method, as the JSON of protobuf. Each service has sets of fields, from which a
 * method takes those that its request has. So a new method is called without an entry here, and
 * needs one only if none of its requests is valid.
 */
import { randomUUID } from 'node:crypto';
import type { DescMethod, JsonObject } from '@bufbuild/protobuf';
import { groupsOf, KNOWN_STREAM, PASSWORD, SCRIPT_BODY } from './tenant.ts';
import type { Tenant } from './tenant.ts';

/** The requests name the things of `target`. What they create gets names and values of `caller`. */
interface Aim {
  readonly caller: Tenant;
  readonly target: Tenant;
  /** Keeps the new names of the APIs apart. */
  readonly api: string;
}

/** The fields of each message of a call. */
export type CallFields = readonly JsonObject[];

type Calls = (aim: Aim, method: string) => readonly (JsonObject | JsonObject[])[];

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const identifier = (stream: string): JsonObject => ({ streamIdentifier: { streamName: base64(stream) } });
const UUID_OPTION = { string: {} };

function streamsOf({ name }: Tenant): string[] {
  const others = [`snapshot:totals:${name}-cart1`, `$projections-${name}-projection1-result`, '$erasures', '$groups'];
  return [`${name}-cart1`, `${name}-links1`, `$$${name}-cart1`, ...others];
}

function filtersOf({ name }: Tenant): JsonObject[] {
  const queries = [{ types: [`${name}-type1`] }, { tags: ['common'] }].map((item) => ({ query: { items: [item] } }));
  return [{ streamPrefix: `${name}-` }, { streamRegex: 'cart' }, ...queries];
}

const eventStore: Calls = ({ caller, target }, method) => {
  const reason = 'asked';
  const ofStreams = streamsOf(target).map((streamId) => {
    const append = { streamId, events: [{ id: randomUUID(), type: 'Added' }] };
    const metadata = { maxCount: 100 };
    const stream = { streamId };
    if (method === 'AppendTransaction') return { appends: [append] };
    if (method === 'EraseEvents') return { streamId, all: true, reason };
    return { ...append, append, metadata, reason, stream, loads: [{ stream }] };
  });
  const filters = [null, { search: { conditions: [{ text: 'data1' }] } }, ...filtersOf(target)];
  const across = filters.map((filter) => {
    const all = { filter, includeSystem: true, includeRemovals: !/^(Count|List)/.test(method) };
    return { ...all, ...(method === 'Subscribe' && { all }), loads: [{ all }] };
  });
  const events = [{ id: randomUUID(), type: 'Added' }];
  const own = [{ streamId: `${caller.name}-cart1`, events }];
  const streamId = `${target.name}-cart2`;
  if (method === 'AppendTransaction') {
    const condition = { query: { items: [{ tags: ['common'] }] } };
    const imports = [{ append: { streamId, events }, firstRevision: 9 }];
    return [...ofStreams, { appends: own, condition }, { appends: own, deletions: [{ streamId }] }, { imports }];
  }
  if (method === 'EraseMatching') {
    const within = `${target.name}-`;
    const selections = [{ tag: 'common' }, { tag: 'common', within }, { streamPrefix: within }];
    return [true, false].flatMap((dryRun) => selections.map((selection) => ({ ...selection, reason, dryRun })));
  }
  const conflict = { streamId, events, expectedVersion: { revision: 7 }, missedEvents: true };
  return [...ofStreams, ...across, conflict, { prefix: target.name }, { prefix: '$' }, { pageSize: 1 }];
};

const consumerGroups: Calls = ({ caller, target, api }, method) => {
  const { webhook } = caller;
  const streamId = `${target.name}-cart1`;
  const sources = [{ streamId }, { all: {} }, ...filtersOf(target).map((filter) => ({ all: { filter } }))];
  const own = { streamId: `${caller.name}-cart1` };
  const groups = [
    ...groupsOf(target.name).map(([stream, group]) => ({ name: `${stream}::${group}`, source: own })),
    ...sources.map((source, at) => ({
      name: `${caller.name}-${method === 'CreateWebhook' ? 'hook' : 'new'}-${api}${at}`,
      source,
    })),
  ];
  if (method === 'CreateGroup') return groups.flatMap((group) => [group, { ...group, imported: {} }]);
  if (method === 'CreateWebhook') return groups.map(({ name, source }) => ({ group: { name, source }, webhook }));
  const fields = { webhook, streamId, revision: 0, credits: 10, includeHistory: true, settings: { retriesMax: 1 } };
  if (method === 'AddGroupTypes')
    return groups.map(({ name }) => ({ name, filter: { streamPrefix: `${target.name}-` } }));
  if (method === 'SeekGroup') return groups.map(({ name }) => ({ name, after: 0, dryRun: caller === target }));
  return groups.map(({ name }) => ({ ...fields, name, group: name, selection: { all: true } }));
};

function projections({ caller, target, api }: Aim): { name: string; script: string }[] {
  const own = `fromCategory('${caller.name}')`;
  const scripts = [
    `fromCategory('${target.name}').${SCRIPT_BODY}`,
    `fromAll().${SCRIPT_BODY}`,
    `fromStream('${caller.name}-links1').${SCRIPT_BODY}`,
    `${own}.when({ '${caller.name}-type1': () => emit('${KNOWN_STREAM}', 'Added', {}) })`,
  ];
  return [
    { name: `${target.name}-projection1`, script: `${own}.${SCRIPT_BODY}` },
    ...(caller === target ? [] : scripts).map((script, at) => ({ name: `${caller.name}-${api}${at}`, script })),
  ].map((projection) => ({ ...projection, emit: true, position: 0, etag: 'outdated', version: 1, wait: true }));
}

const accounts: Calls = ({ target }) => {
  const name = `${target.name}-user1`;
  const passwords = { password: PASSWORD, currentPassword: PASSWORD, newPassword: PASSWORD };
  const ofKurrent = { account: { name, password: PASSWORD }, change: { name, current: PASSWORD, next: PASSWORD } };
  const fields = { ...passwords, ...ofKurrent, user: name, id: target.token.id, stream: '$settings', document: '{}' };
  return [name, `${target.name}-role1`].map((one) => ({ ...fields, name: one }));
};

function kurrentReads({ name }: Tenant, streams: readonly string[]): JsonObject[] {
  const views = groupsOf(name).flatMap(([stream, group]) =>
    ['parked', 'checkpoint'].map((kind) => `$persistentsubscription-${stream}::${group}-${kind}`),
  );
  const all = { start: {} };
  const sources = [
    ...[...streams, ...views, `$ce-${name}`, `$et-${name}-type1`].map((stream) => ({
      stream: { ...identifier(stream), start: {} },
      noFilter: {},
    })),
    ...[name, '$', `$idx-ce-${name}`].map((prefix) => ({
      all,
      filter: { streamIdentifier: { prefix: [prefix] }, count: {} },
    })),
    { all, noFilter: {} },
  ];
  return [{ count: 1000 }, { subscription: {} }].flatMap((mode) =>
    sources.map((source) => ({ options: { ...source, ...mode, resolveLinks: true, uuidOption: UUID_OPTION } })),
  );
}

const kurrentStreams: Calls = ({ caller, target }, method) => {
  const streams = [...streamsOf(target), `${target.name}-cart3`, '$settings', `$$$ce-${target.name}`];
  if (method === 'Read') return kurrentReads(target, streams);
  return streams.map((stream) => {
    const options = { ...identifier(stream), any: {} };
    const id = { string: randomUUID() };
    const isMetadata = stream.startsWith('$$');
    const metadata = { type: isMetadata ? '$metadata' : 'Added', 'content-type': 'application/json' };
    const data = base64(JSON.stringify(isMetadata ? { $acl: { $r: `${caller.name}-user1` } } : {}));
    const proposedMessage = { id, metadata, data };
    if (method === 'Append') return [{ options }, { proposedMessage }];
    return { options, correlationId: id, proposedMessages: [proposedMessage], isFinal: true };
  });
};

const multiStreamAppends: Calls = ({ caller, target }) =>
  [caller, target].map(({ name }) => {
    const stream = `${name}-cart1`;
    const checks = [{ streamState: { stream: `${target.name}-cart1`, expectedState: -4 } }];
    return { stream, records: [{ stream, schema: { format: 1, name: 'Added' } }], checks };
  });

const persistentSubscriptions: Calls = ({ caller, target }) => {
  const fields = { settings: { historyBufferSize: 20, readBatchSize: 10 }, bufferSize: 10, uuidOption: UUID_OPTION };
  const ofGroups = groupsOf(target.name).flatMap(([stream, group]) => {
    const source = stream === '$all' ? { all: {} } : identifier(stream);
    const listForStream = stream === '$all' ? { all: {} } : { stream: { streamName: base64(stream) } };
    return [group, `${caller.name}-new1`].map((groupName) => ({
      options: { ...fields, ...source, groupName, listForStream },
    }));
  });
  return [...ofGroups, { options: { listAllSubscriptions: {} } }];
};

const kurrentProjections: Calls = (aim, method) => [
  ...projections(aim).map(({ name, script: query }) => ({
    options: method === 'Create' ? { query, continuous: { name, emitEnabled: true } } : { name, query },
  })),
  { options: { all: {} } },
];

const CALLS: Readonly<Record<string, Calls>> = {
  'graveyar.v1.EventStore': eventStore,
  'graveyar.v1.ConsumerGroups': consumerGroups,
  'graveyar.v1.Projections': projections,
  'graveyar.v1.Access': accounts,
  'graveyar.v1.Cluster': ({ target }) => [{ position: target.erasure }],
  'graveyar.v1.Indexes': () => [{ name: 'texts', data: 'text' }],
  'grpc.reflection.v1.ServerReflection': () => [{ listServices: '' }],
  'event_store.client.streams.Streams': kurrentStreams,
  'event_store.client.persistent_subscriptions.PersistentSubscriptions': persistentSubscriptions,
  'event_store.client.projections.Projections': kurrentProjections,
  'event_store.client.users.Users': accounts,
  'kurrentdb.protocol.v2.streams.StreamsService': multiStreamAppends,
};

/** Returns the calls to make. They may have fields that the method's request lacks. */
export function callsOf({ parent, name }: DescMethod, aim: Aim): CallFields[] {
  return (CALLS[parent.typeName]?.(aim, name) ?? [{}]).map((fields) => [fields].flat());
}
