/**
 * The CustomResourceDefinition of GraveyarUser. `npm run generate` writes it into the operator's
 * chart.
 */
import { resourceDefinition } from '../resource-definition.ts';
import type { Schema } from '../resource-definition.ts';
import { USER_KIND, USER_PLURAL, userSpec, userStatus } from './graveyar-user.ts';

/**
 * With a prefix and the namespace, the user's name must fit the 128 characters of a role's name.
 */
export const USER_NAME_MAX = 55;

const READY = '.status.conditions[?(@.type=="Ready")]';

const COLUMNS = [
  { name: 'Secret', type: 'string', jsonPath: '.status.secretName', description: 'The Secret to mount.' },
  { name: 'Expires', type: 'string', jsonPath: '.status.tokenExpiresAt', description: 'When the token expires.' },
  { name: 'User', type: 'string', jsonPath: '.status.user', description: 'Name in the store.', priority: 1 },
];

/** Returns these columns amid those that a user and its objects have in common. */
export function columnsWith(own: readonly object[]): readonly object[] {
  return [
    { name: 'Cluster', type: 'string', jsonPath: '.spec.cluster.name', description: 'Name of the cluster.' },
    { name: 'Ready', type: 'string', jsonPath: `${READY}.status`, description: 'Whether it has all that it asks for.' },
    { name: 'Status', type: 'string', jsonPath: `${READY}.reason`, description: 'Why it is ready, or not.' },
    ...own,
    { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp', description: 'Age of the object.' },
  ];
}

export function userDefinition(): Schema {
  return resourceDefinition({
    kind: USER_KIND,
    plural: USER_PLURAL,
    shortName: 'gyu',
    description: 'A user of an event store, with a Secret from which applications connect.',
    nameLengthMax: USER_NAME_MAX,
    spec: userSpec,
    status: userStatus,
    columns: columnsWith(COLUMNS),
  });
}
