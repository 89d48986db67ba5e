/**
 * `spec.bootstrap` of a GraveyarCluster, its record in the status, and the rules for changing it.
 *
 * Invariant: once the operator has begun with a source, the API server accepts no other one,
 * because it would have no effect. The exception is a restore that fails, which begins again.
 */
import * as z from 'zod';
import { fromBackup } from './backup.ts';
import { rules } from './member-settings.ts';

/** This many volumes are a majority of the largest cluster. */
export const SOURCE_VOLUMES_MAX = 3;

const fromVolumes = z
  .array(
    z
      .string()
      .min(1)
      .max(253)
      .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/),
  )
  .min(1)
  .max(SOURCE_VOLUMES_MAX);

export const bootstrap = z
  .object({
    fromVolumes: fromVolumes
      .describe(
        'Names of 1 to 3 PersistentVolumeClaims in the same namespace, in any zones. They are the remaining volumes of a cluster, or copies of its volumes. The new cluster starts with the events of the most up-to-date volume, gets its own id, and never contacts the original. Volumes of a majority of the members have all acknowledged events; fewer volumes may lack the last events. The volumes are not changed, and can be deleted once the cluster is ready.',
      )
      .exactOptional(),
    fromBackup: fromBackup.exactOptional(),
  })
  .meta(
    rules({
      rule: 'has(self.fromVolumes) != has(self.fromBackup)',
      message: 'must have either fromVolumes or fromBackup',
    }),
  )
  .describe(
    'Where the data of a new cluster comes from. The operator refuses this field while other volumes of a cluster with this name hold data. You can correct it until the operator has begun, and remove it once the cluster exists. By default, the cluster starts empty, or continues with its own kept volumes.',
  );

/** `status.bootstrap`: what decides the events of the cluster, without how to reach them. */
export const bootstrapSource = z.object({
  fromVolumes: fromVolumes
    .describe('The claims that the data was copied from. Members never use them as their own volumes.')
    .exactOptional(),
  fromBackup: fromBackup
    .pick({ target: true, time: true, lineage: true, salvage: true })
    .describe('The archive.')
    .exactOptional(),
});

export type BootstrapSource = z.output<typeof bootstrapSource>;

function same(field: string): string {
  const wanted = `self.spec.bootstrap.${field}`;
  const done = `self.status.bootstrap.${field}`;
  return `has(${wanted}) == has(${done}) && (!has(${wanted}) || ${wanted} == ${done})`;
}

/** Returns the CEL condition that the status has this field. */
export const inStatus = (field: string): string => `(has(self.status) && has(self.status.${field}))`;
const SAME_BACKUP = ['target', 'time', 'lineage', 'salvage'].map((field) => same(`fromBackup.${field}`)).join(' && ');
/** Helm repeats the field in a rollback. */
const IS_RECORDED = `${inStatus('bootstrap')} && ${same('fromVolumes')} && (!has(self.spec.bootstrap.fromBackup) || has(self.status.bootstrap.fromBackup) && ${SAME_BACKUP})`;
/** The CEL condition that the cluster exists, or that it is being made from a copy. */
export const HAS_BEGUN = `(${inStatus('forkMember')} || ${inStatus('clusterId')})`;
const IS_CORRECTION = `${inStatus('restoreFailed')} && has(self.spec.bootstrap.fromBackup)`;

/** Rules for the whole object. */
export const BOOTSTRAP_RULES = [
  {
    rule: `!has(self.spec.bootstrap) || has(oldSelf.spec.bootstrap) && (!${HAS_BEGUN} || self.spec.bootstrap == oldSelf.spec.bootstrap) || ${IS_RECORDED} || ${IS_CORRECTION}`,
    message:
      'bootstrap is immutable once the operator has begun to create the cluster, unless the restore fails, and cannot be added later: to start from other volumes or another backup, delete the GraveyarCluster and create it again',
  },
  {
    rule: `has(self.spec.bootstrap) || !has(oldSelf.spec.bootstrap) || !${HAS_BEGUN} || ${inStatus('clusterId')} && ${inStatus('bootstrap')}`,
    message:
      'bootstrap cannot be removed while the cluster is being created from it: wait for status.clusterId and status.bootstrap to be set',
  },
];
