/**
 * The methods of the Indexes service. Each member lists its own indexes, and the leader answers
 * changes.
 */
import { withIndex, withoutIndex, withSwitch } from '../../domain/validate/index-changes.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { IndexCatalog } from '../../pipeline/system/index-catalog.ts';
import * as wire from '../../wire/gen/graveyar/v1/indexes.ts';
import { indexMessage } from '../../wire/index-status.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { leaderCalls } from '../calls/forwarded-method.ts';
import { unary } from '../calls/unary-call.ts';
import type { CallFactory, UnaryMethod } from '../calls/unary-call.ts';
import type { ServedCluster } from './cluster-methods.ts';
import type { IndexChoices } from '../../domain/query/index-definition.ts';

type Key = keyof typeof wire.IndexesService;

/** Creates the calls of each method. */
export function indexMethods(catalog: IndexCatalog, cluster: ServedCluster | null): Record<Key, CallFactory> {
  const change = <Request extends { readonly name: string; readonly on?: boolean | undefined }>(
    key: Exclude<Key, 'listIndexes'>,
    type: wire.MessageFns<Request>,
    edit: (choices: IndexChoices, request: Request) => IndexChoices,
  ): CallFactory => {
    const { path, responseSerialize } = wire.IndexesService[key];
    const definition: UnaryMethod<Request, boolean> = {
      read: (message) => decodeRequest(type, message),
      target: ({ name, on }) => (on === undefined ? name : `${name} ${on ? 'on' : 'off'}`),
      run: (request, signal) => catalog.change((choices) => edit(choices, request), signal),
      // Only the response of a drop has this field.
      encode: (hasChanged) => responseSerialize({ existed: hasChanged }),
    };
    return leaderCalls(definition, path, cluster?.forwarder ?? null, true);
  };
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
    createIndex: change('createIndex', wire.CreateIndexRequest, (choices, { name, field, types }) => {
      if (field === undefined) throw invalidArgument('field', 'is missing', 'a path as data or metadata');
      const path = field.$case === 'data' ? field.data : field.metadata;
      return withIndex(choices, { name, source: field.$case, paths: [path], types: types?.names ?? null });
    }),
    dropIndex: change('dropIndex', wire.DropIndexRequest, (choices, { name }) => withoutIndex(choices, name)),
    switchIndex: change('switchIndex', wire.SwitchIndexRequest, (choices, { name, on }) => {
      if (on === undefined) throw invalidArgument('on', 'must be set');
      return withSwitch(choices, name, on);
    }),
  };
}
