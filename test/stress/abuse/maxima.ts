/**
 * Calls at the maximum of each limit of the reference. Text has a character beyond Latin-1, which
 * doubles its size as a string.
 */
import { randomBytes } from 'node:crypto';
import { limits } from '../../../src/client/index.ts';
import type { GraveyarClient, NewEvent } from '../../../src/client/index.ts';
import { TAG_OVERHEAD } from '../../../src/domain/append-size.ts';
import { appendMemoryMax } from '../../../src/server/resources/room-for-append.ts';

type Limit = keyof typeof limits;

/** One of several calls at once. */
export interface Caller {
  readonly client: GraveyarClient;
  /** Differs for each call. */
  readonly name: string;
  /** The number of calls at once. */
  readonly calls: number;
  /** The most that fits into one append on this server. */
  readonly bytes: number;
  /** The memory of the server. */
  readonly memory: number;
}

export interface Maximum {
  readonly limits: readonly Limit[];
  run(caller: Caller): Promise<unknown>;
}

const times = <T>(count: number, item: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => item(at));
const text = (begin: string, bytes: number): string => `Ł${begin}`.padEnd(bytes - 1, 'x');
const DATA = randomBytes(limits.eventBytes);
const EVENTS = limits.eventsPerAppend;

/** Each tag is different. */
function tagged({ name, bytes, memory }: Caller, tagBytes: number, idBytes = name.length): NewEvent[] {
  const sent = limits.tagsPerEvent * (tagBytes + 3) + 64;
  const held = limits.tagsPerEvent * (tagBytes + TAG_OVERHEAD) + idBytes + 400;
  const count = Math.floor(Math.min(EVENTS, bytes / sent, appendMemoryMax(memory) / held));
  const tagsOf = (at: number) => times(limits.tagsPerEvent, (tag) => text(`${name}.${at}.${tag}.`, tagBytes));
  return times(count, (at) => ({ type: 'tagged', tags: tagsOf(at) }));
}

/** Appends, reads in both ways, and erases. A condition lets the leader remember the tags. */
async function lifeOf({ client }: Caller, stream: string, events: readonly NewEvent[]): Promise<void> {
  const query = { items: [{ tags: [`none-${stream.slice(0, 20)}`] }] };
  await client.append(stream, events, { condition: { query } });
  let count = 0;
  for await (const _ of client.readStream(stream)) count += 1;
  if (count !== events.length) throw new Error(`read ${count} of ${events.length} events`);
  await client.countEvents({ filter: { kind: 'search', stream, text: 'absent' } });
  await client.untilErased(await client.eraseEvents(stream, 'all', { reason: 'test' }));
}

function inParts({ client, name }: Caller, events: readonly NewEvent[], parts: number, sequence: boolean) {
  const size = Math.floor(events.length / parts);
  const partAt = (at: number) => ({
    streamId: text(`${name}-${at}`, limits.streamIdBytes),
    events: events.slice(at * size, (at + 1) * size),
  });
  return client.transaction(times(parts, partAt), { sequence });
}

const QUERY = {
  items: times(limits.queryItems, (item) => ({
    types: times(limits.queryItemTypes, (at) => text(`${item}.${at}`, limits.eventTypeBytes)),
    tags: times(limits.queryItemTags, (at) => text(`${item}.${at}`, limits.tagBytes)),
    data: item < limits.queryFields ? { key: text(`${item}`, limits.searchKeyBytes), value: text('', 1024) } : [],
  })),
};

export const MAXIMA: Readonly<Record<string, Maximum>> = {
  'many short tags': { limits: ['tagsPerEvent'], run: (one) => lifeOf(one, one.name, tagged(one, 16)) },
  'many long tags': { limits: ['tagBytes'], run: (one) => lifeOf(one, one.name, tagged(one, limits.tagBytes)) },
  'many events with long names': {
    limits: ['eventsPerAppend', 'streamIdBytes', 'eventTypeBytes', 'contentTypeBytes'],
    run: (one) => {
      const contentType = text('', limits.contentTypeBytes);
      const events = times(EVENTS, (at) => ({ type: text(`${at}`, limits.eventTypeBytes), contentType, data: '' }));
      return lifeOf(one, text(one.name, limits.streamIdBytes), events);
    },
  },
  'large events': {
    limits: ['eventBytes', 'appendBytes', 'requestBytes', 'responseBytes'],
    run: (one) => {
      const event = { type: 'x', contentType: '', data: DATA.subarray(1) };
      return lifeOf(one, one.name, Array<NewEvent>(Math.floor(one.bytes / limits.eventBytes)).fill(event));
    },
  },
  'large metadata': {
    limits: ['metadataBytes'],
    run: (one) => {
      const event = { type: 'x', metadata: DATA.subarray(0, limits.metadataBytes) };
      return lifeOf(one, one.name, Array<NewEvent>(Math.floor(one.bytes / (limits.metadataBytes + 99))).fill(event));
    },
  },
  'a transaction with tags': {
    limits: ['streamsPerTransaction'],
    run: (one) => inParts(one, tagged(one, 200, limits.streamIdBytes), limits.streamsPerTransaction, false),
  },
  'a sequence with tags, and a listing': {
    limits: ['appendsPerSequence', 'pageSize', 'defaultPageSize'],
    run: async (one) => {
      await inParts(
        one,
        tagged({ ...one, bytes: one.bytes - 2 ** 20 }, 200, limits.streamIdBytes),
        limits.appendsPerSequence,
        true,
      );
      await one.client.listStreamsPage({ pageSize: limits.pageSize });
    },
  },
  'metadata, revisions and erasures of streams': {
    limits: [
      ...(['streamMetadataBytes', 'aclNames', 'aclNameBytes', 'importedRevision'] as const),
      ...(['erasureRanges', 'erasureReasonBytes', 'erasureRequesterBytes'] as const),
    ],
    run: ({ client, name }) => {
      const names = times(limits.aclNames, (at) => `${at}`.padEnd(limits.aclNameBytes, 'x'));
      const metadata = { acl: { read: names, write: names }, custom: { note: text('', 13_000) } };
      const firstRevision = limits.importedRevision;
      const ranges = times(limits.erasureRanges, (at) => firstRevision + 2 * at);
      const why = { reason: text('', limits.erasureReasonBytes), requestedBy: text('', limits.erasureRequesterBytes) };
      const events = times(2 * ranges.length, () => ({ type: 'x', data: 'x' }));
      const change = async (streamId: string): Promise<void> => {
        await client.transaction([{ streamId, events, firstRevision }], { sequence: true });
        await client.setStreamMetadata(streamId, metadata);
        await client.eraseEvents(streamId, ranges, why);
      };
      return Promise.all(times(10, (at) => change(`${name}-${at}`)));
    },
  },
  'erased fields': {
    limits: ['erasureFields', 'importedErasedFields'],
    run: async ({ client, name, bytes }) => {
      const paths = times(limits.importedErasedFields, (at) => text(`${at}`, limits.searchKeyBytes));
      const erasedFields = { data: paths, metadata: [], tags: [] };
      const events = times(Math.floor(bytes / Buffer.byteLength(JSON.stringify(erasedFields))) - 1, () => ({
        type: 'x',
      }));
      await client.transaction([{ streamId: `${name}-imported`, events, erasedFields }], { sequence: true });
      const named = paths.slice(0, limits.erasureFields);
      const item = Object.fromEntries(named.map((path) => [path, 1]));
      const count = Math.floor(Math.min(bytes, limits.eventBytes) / Buffer.byteLength(JSON.stringify(item))) - 1;
      await client.append(name, [{ type: 'x', data: times(count, () => item) }]);
      await client.untilErased(await client.eraseEvents(name, 'all', { reason: 'test', fields: { data: named } }));
    },
  },
  queries: {
    limits: ['queryItems', 'queryItemTypes', 'queryItemTags', 'queryFields'],
    run: ({ client, name }) => {
      const decide = async (): Promise<void> => {
        await client.readAll({ filter: { kind: 'query', query: QUERY } }).toArray();
        await client.append(name, [{ type: 'x' }], { condition: { query: QUERY } });
      };
      return Promise.all(times(20, decide));
    },
  },
  searches: {
    limits: [
      ...(['searches', 'searchConditions', 'searchTextBytes', 'searchKeys', 'searchValues', 'searchKeyBytes'] as const),
      ...(['regexBytes', 'nameListBytes', 'regexInstructions'] as const),
    ],
    run: async ({ client, name, calls }) => {
      await client.append(name, [{ type: 'x', data: { a: 1 } }]);
      const where = times(limits.searchConditions - 2, (at) => ({
        data: times(limits.searchKeys, (key) => text(`${at}.${key}`, limits.searchKeyBytes)),
        op: 'in' as const,
        value: times(limits.searchValues, (value) => text(`${name}.${at}.${value}`, limits.searchTextBytes)),
      }));
      const streamRegex = `^(?:${times(limits.nameListBytes / 64 - 1, (at) => `${at}`.padEnd(63, 'x')).join('|')})$`;
      const typeRegex = `[${text('', 900)}]{${limits.regexInstructions - 20}}`;
      const filter = { kind: 'search', where, streamRegex, typeRegex } as const;
      const count = Math.ceil((2 * limits.searches) / calls);
      return Promise.all(times(count, () => client.readAll({ filter, onWarning: () => undefined }).toArray()));
    },
  },
  'indexes and projections': {
    limits: ['fieldIndexes', 'indexNameBytes', 'indexTypes', 'projectionNameBytes'],
    run: async ({ client, name, calls, bytes, memory }) => {
      const types = times(limits.indexTypes, (at) => text(`${at}`, limits.eventTypeBytes));
      for (let at = 0; at < Math.floor(limits.fieldIndexes / calls); at += 1)
        await client.indexes.create(`${name}-${at}`.padEnd(limits.indexNameBytes, 'x'), { data: `${name}.a`, types });
      const projection = name.padEnd(limits.projectionNameBytes, 'x');
      // A smaller server refuses scripts.
      const hasScripts = memory >= 2 ** 30;
      if (hasScripts)
        await client.serverProjections.create(projection, `fromStream('${name}').when({ $any: () => 1 })`);
      const data = { [name]: { a: times(Math.min(500, bytes / EVENTS / 8) | 0, (at) => at) } };
      await client.append(name, Array<NewEvent>(EVENTS).fill({ type: text('0', limits.eventTypeBytes), data }));
      if (hasScripts) await client.serverProjections.stateJson(projection, { atLeast: 'end' });
    },
  },
  'a consumer group with tags': {
    limits: [],
    run: async (one) => {
      const { client, name } = one;
      const events = tagged(one, 100);
      const settings = { inFlightMax: 1000, bufferEvents: 10_000, strategy: 'round-robin' } as const;
      await client.groups.create(name, { stream: name, settings });
      await client.append(name, events);
      const done = new AbortController();
      const seen = new Set<number>();
      const handle = ({ revision }: { revision: number }): void => {
        if (seen.add(revision).size === events.length) done.abort();
      };
      await client.consume(name, handle, { concurrency: 1000, signal: done.signal }).finished;
    },
  },
  'users and roles': {
    limits: [
      ...(['users', 'rolesPerUser', 'roles', 'grantsPerRole', 'tokensPerUser', 'tokenDescriptionBytes'] as const),
      ...(['passwordBytes', 'passwordBytesMin'] as const),
    ],
    run: async ({ client: { access }, name, calls }) => {
      const roles = times(Math.floor((limits.roles - 10) / calls), (at) => `role-${name}-${at}`);
      for (const role of roles) {
        const grants = times(limits.grantsPerRole, (at) => ({
          actions: ['read'] as const,
          streams: `${role}-${at}-*`,
        }));
        await access.setRole(role, grants);
      }
      for (let at = 0; at < Math.floor(limits.users / calls) - 1; at += 1)
        await access.setUser(`user-${name}-${at}`, { roles: roles.slice(0, at % 100 === 0 ? limits.rolesPerUser : 1) });
      await access.setUser(name, { password: text('', limits.passwordBytes) });
      const description = text('', limits.tokenDescriptionBytes);
      for (let at = 0; at < limits.tokensPerUser; at += 1) await access.createToken(name, { description });
      await Promise.all([access.users(), access.roles(), access.tokens()]);
    },
  },
};
