/**
 * Translates a GraveyarIndex to the index of a field. The progress is that of one member.
 */
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { InvalidArgumentError } from '../../../src/client/errors.ts';
import { describeState } from '../../../src/domain/query/index-definition.ts';
import { needsQuotes, unquoted } from '../../../src/domain/query/key-warnings.ts';
import { matches } from '../../../src/domain/access/role.ts';
import { INDEX_RESOURCE } from '../../api/users/object-definitions.ts';
import type { Adapter } from './adapter.ts';

export const indexAdapter: Adapter<z.output<typeof INDEX_RESOURCE.spec>> = {
  resource: INDEX_RESOURCE,
  noun: 'index',
  needsAdministrator: true,
  missingRight: (_, name, rules) =>
    rules.some(({ indexes = [] }) => indexes.some((pattern) => matches(pattern, name))) ? null : `"${name}" in indexes`,
  lossOf: () => 'changing its field or its event types drops the index, and searches are slow until it is built again',
  async find({ client, name, call }) {
    const { indexes, end } = await client.indexes.list(call());
    const index = indexes.find((one) => one.name === name);
    if (index === undefined) return null;
    const { source, paths, types, state } = index;
    const reason = state === 'building' ? 'InProgress' : 'NotRunning';
    return {
      basis: [source, paths, types],
      owner: null,
      // A ready index leaves the newest events to a scan on purpose.
      progress: { state, lag: state === 'ready' ? 0 : end - index.end },
      problem: state === 'ready' ? null : { reason, message: `the index is ${describeState(index, end)}` },
      hasBasisOf: (spec) =>
        isDeepStrictEqual(
          [Object.entries(spec.field).map(asStored), new Set(spec.types)],
          [[[source, ...paths]], new Set(types)],
        ),
      hasSettingsOf: () => true,
    };
  },
  async save({ client: { indexes }, name, call }, { field, types }, change) {
    if (change === 'reset') {
      // The store checks the definition before it finds that the name is taken.
      await indexes.create(name, { ...field, types }, call()).catch((error: unknown) => {
        if (!(error instanceof InvalidArgumentError && error.field === 'name')) throw error;
      });
      await indexes.drop(name, call());
    }
    if (change !== 'update') await indexes.create(name, { ...field, types }, call());
  },
  remove: ({ client, name, call }) => client.indexes.drop(name, call()),
};

/** The store keeps an unusual name without its quotes. */
function asStored([source, text]: [string, string]): [string, string] {
  const path = unquoted(text);
  return [source, path !== null && needsQuotes(path) ? path : text];
}
