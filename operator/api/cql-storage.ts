/**
 * `spec.storage.cql` of a GraveyarCluster: the ScyllaDB or Cassandra database that has its data.
 */
import * as z from 'zod';
import { secretName } from './kubernetes-fields.ts';
import { rules } from './member-settings.ts';

/** Each server polls the database, and the operator queries each of them. */
export const CQL_SERVERS_MAX = 64;

const contactPoint = z
  .string()
  .max(260)
  .regex(/^([A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9A-Fa-f:.]+\]):[1-9][0-9]{0,4}$/);

export const cqlStorage = z
  .object({
    contactPoints: z
      .array(contactPoint)
      .min(1)
      .max(16)
      .describe(
        'Some nodes of the database, as host:port. If you change them, the new nodes must belong to the same database.',
      ),
    datacenter: z.string().min(1).max(128).describe('The data centre of the database that is near the pods.'),
    keyspace: z
      .string()
      .max(48)
      .regex(/^[a-z][a-z0-9_]*$/)
      .describe('Keyspace with the tables of the store (graveyar cql init). Immutable.'),
    consistency: z
      .enum(['Quorum', 'LocalQuorum'])
      .default('Quorum')
      .describe(
        'With Quorum (the default), a commit waits for a majority of all replicas. With LocalQuorum, it waits for a majority of the replicas in datacenter, and datacenter cannot change. Immutable.',
      ),
    credentialsSecretName: secretName
      .describe('Secret with the username and password for the database. Pods read it when they start.')
      .exactOptional(),
    authoritySecretName: secretName
      .describe("Secret with the authority (ca.crt) of the database's certificates. Default: no TLS to the database.")
      .exactOptional(),
    timeoutMillis: z
      .int()
      .min(100)
      .max(60_000)
      .describe('Timeout of requests to the database, in milliseconds. The default is the same as for --cql-timeout.')
      .exactOptional(),
    acceptUnsynced: z
      .boolean()
      .describe(
        'Use a database that may acknowledge writes before they are on disk (--cql-accept-unsynced). A power failure can then lose events and damage the store.',
      )
      .exactOptional(),
  })
  .meta(
    rules(
      {
        rule: 'self.keyspace == oldSelf.keyspace',
        message: 'keyspace is immutable: a different keyspace is a different store',
      },
      {
        rule: "self.consistency == oldSelf.consistency && (self.consistency == 'Quorum' || self.datacenter == oldSelf.datacenter)",
        message:
          'consistency is immutable, and so is datacenter with LocalQuorum: old and new pods would use different majorities',
      },
    ),
  )
  .describe('Keeps the data in a ScyllaDB or Cassandra database instead of volumes. Cannot be added or removed later.');

/** `spec.storage.cql`. */
export type CqlStorage = z.output<typeof cqlStorage>;
