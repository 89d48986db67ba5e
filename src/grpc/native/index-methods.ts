/**
 * The methods of the Indexes service. Each member lists its own indexes, and the leader answers
 * changes.
 */
import type { IndexDefinition } from '../../domain/query/index-definition.ts';
import { withIndex, withoutIndex, withSwitch } from '../../domain/validate/index-changes.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { IndexCatalog } from '../../pipeline/system/index-catalog.ts';
import * as wire from '../../wire/gen/graveyar/v1/indexes.ts';
import { indexMessage } from '../../wire/index-status.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { bindService } from '../calls/bind-service.ts';
import { unary } from '../calls/unary-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';
import type { ServedCluster } from './cluster-methods.ts';

type Key = keyof typeof wire.IndexesService;

export function indexMethods(catalog: IndexCatalog, cluster: ServedCluster | null): Record<Key, CallFactory> {
  const atLeader = bindService(wire.IndexesService, cluster?.forwarder ?? null);
  return {
    listIndexes: unary({
      read: (message) => decodeRequest(wire.ListIndexesRequest, message),
      run: (_, signal) => catalog.list(signal),
      encode: ({ indexes, end }) => {
        const { memberId = 1, members = [], sharesDatabase = false } = cluster?.admin.status() ?? {};
        // A server over a CQL database is not among the members just after its start.
        const member = members.find(({ id }) => id === memberId)?.name ?? `member ${memberId}`;
        return wire.ListIndexesResponse.encode({
          indexes: indexes.map(indexMessage),
          member,
          end,
          sharesDatabase,
        }).finish();
      },
    }),
    createIndex: atLeader('createIndex', {
      target: ({ name }) => name,
      run: ({ name, field, types }, signal) =>
        catalog.change((choices) => {
          if (field === undefined) throw invalidArgument('field', 'is missing', 'a path as data or metadata');
          return withIndex(choices, { name, ...fieldOf(field), types: types?.names ?? null });
        }, signal),
    }),
    dropIndex: atLeader('dropIndex', {
      target: ({ name }) => name,
      run: async ({ name }, signal) => ({ existed: await catalog.change((all) => withoutIndex(all, name), signal) }),
    }),
    switchIndex: atLeader('switchIndex', {
      target: ({ name, on }) => (on === undefined ? name : `${name} ${on ? 'on' : 'off'}`),
      run: ({ name, on }, signal) =>
        catalog.change((choices) => {
          if (on === undefined) throw invalidArgument('on', 'must be set');
          return withSwitch(choices, name, on);
        }, signal),
    }),
  };
}

function fieldOf(field: NonNullable<wire.CreateIndexRequest['field']>): Pick<IndexDefinition, 'source' | 'paths'> {
  if (field.$case === 'data') return { source: 'data', paths: [field.data] };
  if (field.$case === 'metadata') return { source: 'metadata', paths: [field.metadata] };
  return field.$case === 'dataPaths'
    ? { source: 'data', ...field.dataPaths }
    : { source: 'metadata', ...field.metadataPaths };
}
