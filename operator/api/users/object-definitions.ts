/**
 * The names and the CustomResourceDefinitions of the resources that declare an object of the store.
 */
import { resourceDefinition } from '../resource-definition.ts';
import type { Schema } from '../resource-definition.ts';
import { groupSpec, indexSpec, objectStatus, projectionSpec } from './object-specs.ts';
import { columnsWith } from './user-definition.ts';

const PROGRESS = [
  { name: 'State', type: 'string', jsonPath: '.status.state', description: 'The state in the store.' },
  { name: 'Lag', type: 'integer', jsonPath: '.status.lag', description: 'How far it is behind.' },
];
const PARKED = { name: 'Parked', type: 'integer', jsonPath: '.status.parked', description: 'Parked events.' };

export const GROUP_RESOURCE = {
  kind: 'GraveyarConsumerGroup',
  plural: 'graveyarconsumergroups',
  shortName: 'gyg',
  description: 'A consumer group of an event store, with an optional webhook.',
  spec: groupSpec,
  columns: columnsWith([...PROGRESS, PARKED]),
};

export const PROJECTION_RESOURCE = {
  kind: 'GraveyarProjection',
  plural: 'graveyarprojections',
  shortName: 'gyp',
  description: 'A server projection of an event store.',
  spec: projectionSpec,
  columns: columnsWith(PROGRESS),
};

export const INDEX_RESOURCE = {
  kind: 'GraveyarIndex',
  plural: 'graveyarindexes',
  shortName: 'gyi',
  description: 'An index of a field in the events of an event store.',
  spec: indexSpec,
  columns: columnsWith(PROGRESS),
};

export const OBJECT_RESOURCES = [GROUP_RESOURCE, PROJECTION_RESOURCE, INDEX_RESOURCE];

/** Returns the complete definition of one of these resources. */
export function objectDefinition(resource: (typeof OBJECT_RESOURCES)[number]): Schema {
  return resourceDefinition({ ...resource, nameLengthMax: 253, status: objectStatus });
}
