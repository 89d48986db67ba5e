/**
 * Grants, as a GraveyarUser asks for them and as `spec.access` of a GraveyarCluster allows them.
 */
import * as z from 'zod';

/**
 * The actions of the server, without `users` and `cluster-admin`: their holders can become
 * administrators.
 */
export const GRANTABLE_ACTIONS = [
  'read',
  'append',
  'delete',
  'erase',
  'metadata',
  'backup',
  'match-hidden',
  'match-hidden-fields',
  'group-consume',
  'group-admin',
  'group-push',
  'projection-read',
  'projection-admin',
  'cluster-read',
  'full-backup',
] as const;

/** The server's limits. */
const GRANTS_MAX = 100;
const STREAM_ID_MAX = 1024;

const grant = z.object({
  actions: z
    .array(z.enum(GRANTABLE_ACTIONS))
    .min(1)
    .max(GRANTABLE_ACTIONS.length)
    .describe(`Any of ${GRANTABLE_ACTIONS.join(', ')}.`),
  streams: z
    .string()
    .min(1)
    .max(STREAM_ID_MAX)
    .regex(/^[^*]*\*?$/)
    .describe('A stream id, or a prefix followed by *. cluster-read and full-backup need *.'),
});

export const grants = z.array(grant).max(GRANTS_MAX);

/** `spec.access` of a GraveyarCluster. */
export const access = z
  .array(
    z.object({
      namespaces: z
        .array(
          z
            .string()
            .min(1)
            .max(63)
            .regex(/^[-a-z0-9]*\*?$/),
        )
        .min(1)
        .max(256)
        .describe('Names of namespaces, or prefixes followed by *.'),
      grants: grants.describe('The maximum grants of a GraveyarUser in these namespaces.'),
      indexes: z
        .array(grant.shape.streams.describe('A name, or a prefix followed by *.'))
        .max(64)
        .describe('The indexes that these namespaces may declare, as names or prefixes followed by *. Default: none.')
        .exactOptional(),
      formerNamespaces: z
        .array(
          z
            .string()
            .max(63)
            .regex(/^[-a-z0-9]+$/),
        )
        .max(64)
        .describe(
          'Namespaces whose declared objects pass to these namespaces, with their progress, once their resources are gone. Default: none.',
        )
        .exactOptional(),
    }),
  )
  .max(256)
  .describe(
    'The namespaces that may create a GraveyarUser for this cluster, with their maximum grants. Rules add up, and a change also applies to existing users. By default, no namespace may do so, not even the namespace of the cluster.',
  );

/** One rule of `spec.access`. */
export type AccessRule = z.output<typeof access>[number];
