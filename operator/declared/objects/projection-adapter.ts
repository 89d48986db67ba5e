/**
 * Translates a GraveyarProjection to a server projection.
 */
import type { z } from 'zod';
import { GraveyarError } from '../../../src/client/errors.ts';
import type { ServerProjection } from '../../../src/domain/server-projection.ts';
import { PROJECTION_RESOURCE } from '../../api/users/object-definitions.ts';
import { missingGrant } from '../allowed-grants.ts';
import type { Adapter, StoredObject } from './adapter.ts';

type Spec = z.output<typeof PROJECTION_RESOURCE.spec>;

export const projectionAdapter: Adapter<Spec> = {
  resource: PROJECTION_RESOURCE,
  noun: 'server projection',
  missingRight: (_, name, rules) => missingGrant(rules, 'projection-admin', name),
  lossOf: ({ keepStates }) =>
    keepStates ? null : 'without spec.keepStates, changing its script erases its states and its emitted events',
  find: ({ client, name, call }) =>
    client.serverProjections.get(name, call()).then(storedObjectOf, (error: unknown) => {
      if (error instanceof GraveyarError && error.code === 'PROJECTION_NOT_FOUND') return null;
      throw error;
    }),
  async save(
    { client: { serverProjections: projections }, name, call },
    { script, emit, kurrentRules, stopped, version },
    change,
  ) {
    const options = { emit, kurrentRules, stopped };
    const reset = change === 'reset';
    if (change === 'create' && version === undefined)
      return projections.create(name, script, { ...call(), ...options });
    if (stopped && change !== 'create') await projections.stop(name, call());
    if (version === undefined) {
      await projections.update(name, { script, emit, kurrentRules, reset }, call());
    } else if ((await projections.ensure(name, script, { ...call(), ...options, version, reset })) === version) {
      // With its own version, the resource also undoes an edit by hand, and a change of the owner.
      const found = await projections.get(name, call());
      const edit = { script, emit, kurrentRules, reset: reset && !hasScript(found, { script, kurrentRules }) };
      if (found.deployedVersion === version) await projections.replace(name, found.etag, edit, call());
    }
    if (!stopped) await projections.start(name, call());
  },
  remove: ({ client, name, call }) => client.serverProjections.delete(name, call()),
};

function storedObjectOf(projection: ServerProjection): StoredObject<Spec> {
  const { script, kurrentRules, emit, owner, status, lagPositions, position, handledEvents } = projection;
  const { deployedVersion = 0 } = projection;
  const isOlder = ({ version = deployedVersion }: Spec): boolean => version < deployedVersion;
  // Without a position, the first round has not checked the owner's rights yet.
  const work = { isIdle: lagPositions === 0 && position !== null, position: position ?? -1, handled: handledEvents };
  return {
    basis: [script, kurrentRules],
    owner,
    progress: { state: status, lag: lagPositions },
    problem: problemOf(projection),
    work: status === 'stopped' ? undefined : work,
    warnings: projection.warnings,
    hasBasisOf: (spec) => isOlder(spec) || hasScript(projection, spec),
    hasSettingsOf: (spec) =>
      spec.stopped === (status === 'stopped') &&
      (isOlder(spec) || (spec.emit === emit && (spec.version ?? deployedVersion) === deployedVersion)),
  };
}

function hasScript(found: ServerProjection, spec: Pick<Spec, 'script' | 'kurrentRules'>): boolean {
  return spec.script === found.script && spec.kurrentRules === found.kurrentRules;
}

function problemOf({ name, status, error, fault }: ServerProjection): StoredObject['problem'] {
  if (status === 'running' || status === 'stopped') return null;
  if (error === null) return { reason: 'InProgress', message: `the projection is ${status}` };
  if (fault === null) return { reason: 'NotRunning', message: error };
  // The script's error may quote an event, and no erasure reaches the status of a resource.
  const message = `the script fails at position ${fault.position}; run "graveyar projections show ${name}" to see the error`;
  return { reason: 'NotRunning', message, stalls: 'at-once' };
}
