/**
 * The CustomResourceDefinition of GraveyarCluster. `npm run generate` writes it into the operator's
 * chart.
 */
import { BOOTSTRAP_RULES } from './bootstrap.ts';
import { clusterSpec } from './cluster-spec.ts';
import { clusterStatus } from './cluster-status.ts';
import { MODE_RULE } from './security.ts';
import { STANDBY_RULES } from './standby.ts';
import { KIND, PLURAL } from './graveyar-cluster.ts';
import { resourceDefinition } from './resource-definition.ts';
import type { Schema } from './resource-definition.ts';

/**
 * The maximum length of a cluster name. The pod label `controller-revision-hash` holds the member's
 * name, a dash and up to ten letters in 63 characters, and Service names end in `-peers`. The rest
 * is a reserve for other derived names.
 */
export const CLUSTER_NAME_MAX = 40;

/** The rule that a field of the status, once set, can be neither changed nor removed. */
function immutableStatus(field: string): Schema {
  const same = `has(self.status) && has(self.status.${field}) && self.status.${field} == oldSelf.status.${field}`;
  return {
    rule: `!has(oldSelf.status) || !has(oldSelf.status.${field}) || (${same})`,
    message: `status.${field} is immutable: a cluster is bootstrapped only once`,
  };
}

/** Rules for the whole object. Of the metadata, rules can only read `metadata.name`. */
const OBJECT_RULES = [
  {
    rule: `self.metadata.name.size() <= ${CLUSTER_NAME_MAX}`,
    message: `metadata.name must have at most ${CLUSTER_NAME_MAX} characters, as names of pods and Services derive from it`,
  },
  {
    rule: "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
    message:
      'metadata.name must start with a letter and contain only lower-case letters, digits and dashes, as names of Services derive from it',
  },
  MODE_RULE,
  ...BOOTSTRAP_RULES,
  ...STANDBY_RULES,
  ...['clusterId', 'bootstrapMember', 'formed'].map(immutableStatus),
  {
    rule: '!has(self.spec.storage.size) || !has(oldSelf.spec.storage.size) || self.spec.storage.size == oldSelf.spec.storage.size || !has(self.status) || !has(self.status.volumeSize) || !isQuantity(self.spec.storage.size) || !isQuantity(self.status.volumeSize) || quantity(self.spec.storage.size).compareTo(quantity(self.status.volumeSize)) >= 0',
    messageExpression:
      "'spec.storage.size cannot become ' + self.spec.storage.size + ': a volume has reached ' + self.status.volumeSize + ', and volumes never shrink'",
  },
];

const COLUMNS = [
  { name: 'Members', type: 'integer', jsonPath: '.status.replicas', description: 'Voters, or the standby.' },
  { name: 'Ready', type: 'integer', jsonPath: '.status.readyReplicas', description: 'Members that are ready.' },
  { name: 'Leader', type: 'string', jsonPath: '.status.leader', description: 'Name of the leader.' },
  {
    name: 'Available',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Available")].status',
    description: 'Whether the cluster accepts appends.',
  },
  {
    name: 'Status',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Ready")].reason',
    description: 'Settled, Standby, Hibernated, or why the cluster is not ready.',
  },
  {
    name: 'Archiving',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Archiving")].status',
    description: 'Whether the archive is up to date.',
  },
  {
    name: 'Restorable-From',
    type: 'string',
    jsonPath: '.status.backup.restorableFrom',
    description: 'Earliest time that can be restored.',
  },
  {
    name: 'Restorable-To',
    type: 'string',
    jsonPath: '.status.backup.restorableTo',
    description: 'Latest time that can be restored.',
  },
  {
    name: 'Degraded',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Degraded")].reason',
    description: 'Most severe problem.',
  },
  {
    name: 'Lag',
    type: 'integer',
    jsonPath: '.status.standby.lagSeconds',
    description: 'Lag of a standby in seconds.',
    priority: 1,
  },
  {
    name: 'Image',
    type: 'string',
    jsonPath: '.spec.image.reference',
    description: 'Image of the members.',
    priority: 1,
  },
  { name: 'Cluster', type: 'string', jsonPath: '.status.clusterId', description: 'Id of the cluster.', priority: 1 },
  {
    name: 'Age',
    type: 'date',
    jsonPath: '.metadata.creationTimestamp',
    description: 'Age of the object.',
  },
];

export function customResourceDefinition(): Schema {
  return resourceDefinition({
    kind: KIND,
    plural: PLURAL,
    shortName: 'gyc',
    description: 'A replicated event store, with its members, volumes and Services.',
    // The API server needs the limit to estimate the cost of the rules for the name.
    nameLengthMax: 63,
    spec: clusterSpec,
    status: clusterStatus,
    columns: COLUMNS,
    rules: OBJECT_RULES,
    subresources: {
      scale: {
        specReplicasPath: '.spec.replicas',
        statusReplicasPath: '.status.replicas',
        labelSelectorPath: '.status.selector',
      },
    },
  });
}
