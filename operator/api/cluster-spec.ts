/**
 * `spec` of a GraveyarCluster. Its TypeScript type, its defaults and its OpenAPI schema all come
 * from here. Rules that compare fields are CEL expressions (`x-kubernetes-validations`).
 *
 * Every field has a description. Every list and string that a rule reads has a size limit, which
 * the API server needs to estimate the cost of the rule.
 *
 * The default of an object is complete, because the API server validates it before it fills in
 * missing fields.
 */
import * as z from 'zod';
import { backup } from './backup.ts';
import { bootstrap } from './bootstrap.ts';
import { CQL_SERVERS_MAX, cqlStorage } from './cql-storage.ts';
import {
  affinity,
  quantityText,
  resources,
  secretName,
  textMap,
  toleration,
  topologySpreadConstraint,
} from './kubernetes-fields.ts';
import { rules, settings } from './member-settings.ts';
import { claimTemplate, inheritedMetadata, pod, service } from './object-templates.ts';
import { env, envFrom, volumeMounts, volumes } from './pod-additions.ts';
import { security, TLS_RULE } from './security.ts';
import { access } from './users/grants.ts';
import { config } from './server-config.ts';
import { peerDomain, standby, STANDBY_SPEC_RULES, standbyHost } from './standby.ts';

/** An even number of voters tolerates no more failures than the odd number below it. */
export const CLUSTER_SIZES = [1, 3, 5] as const;

const image = z.object({
  reference: z
    .string()
    .min(1)
    .max(512)
    .describe('Image of the server, with tag or digest. A change restarts members one at a time, the leader last.'),
  pullPolicy: z
    .enum(['Always', 'IfNotPresent', 'Never'])
    .default('IfNotPresent')
    .describe('When nodes pull the image.'),
  pullSecrets: z
    .array(z.object({ name: secretName.describe('Name of a Secret in the same namespace.') }))
    .max(16)
    .default([])
    .describe('Secrets for pulling the image.'),
});

const storage = z
  .object({
    size: quantityText
      .meta({
        ...rules({
          rule: "isQuantity(self) && quantity(self).isGreaterThan(quantity('0'))",
          message: 'must be more than 0',
        }),
      })
      .describe(
        "Size of each member's volume. Not allowed with storage.cql. Volumes grow if the storage class can expand them, and never shrink. You cannot set less than status.volumeSize.",
      )
      .exactOptional(),
    sizeMax: quantityText
      .describe(
        'Lets the operator enlarge the volumes up to this size, by half at a time, when less than a third of their usable space is left. storage.size stays as it is. Default: volumes grow only with storage.size.',
      )
      .exactOptional(),
    cql: cqlStorage.exactOptional(),
    storageClassName: z
      .string()
      .max(253)
      .describe(
        "Storage class of new volumes. Claims that still wait for a volume are created again; existing volumes keep their class until they are replaced. Default: the Kubernetes cluster's default class.",
      )
      .exactOptional(),
    claimTemplate: claimTemplate.exactOptional(),
    whenDeleted: z
      .enum(['Retain', 'Delete'])
      .default('Retain')
      .describe(
        'What happens to the volumes, and to the Secrets that the operator made, when the GraveyarCluster is deleted. With Retain, a new GraveyarCluster of the same name continues with their data. Deleting the StatefulSet of a member by hand never deletes its volume. A change is in effect once the condition Progressing has the reason Settled.',
      ),
    whenQuarantined: z
      .enum(['Replace', 'Keep'])
      .default('Replace')
      .describe(
        'What happens to the volume of a quarantined member, whose data is damaged, rolled back or different from the data of the other members. With Replace, its volume is deleted, and the member gets a new one with a copy of the data, once a majority is healthy without it. With Keep, the member stays quarantined. A member always stays quarantined if its log has diverged (diverged-log), because it may have events that the others lack, or if its version does not report the kind of quarantine.',
      ),
  })
  .meta(
    rules(
      {
        rule: 'has(self.size) != has(self.cql)',
        message: 'must have either size, for volumes, or cql, for a database',
      },
      {
        rule: '!has(self.cql) || !has(self.storageClassName)',
        message: 'storageClassName cannot be combined with cql',
      },
      {
        rule: '!has(self.sizeMax) || (has(self.size) && isQuantity(self.sizeMax) && (!isQuantity(self.size) || quantity(self.sizeMax).compareTo(quantity(self.size)) >= 0))',
        message: 'sizeMax must be a size of at least storage.size, and cannot be combined with cql',
      },
      { rule: '!has(self.cql) || !has(self.claimTemplate)', message: 'claimTemplate cannot be combined with cql' },
      {
        rule: 'has(self.cql) == has(oldSelf.cql)',
        message: 'the engine cannot be changed: move the data with "graveyar copy", and create another GraveyarCluster',
      },
    ),
  );

const tls = z
  .object({
    client: z
      .object({
        secretName: secretName.describe(
          'Secret of type kubernetes.io/tls (tls.crt, tls.key, ca.crt) with the server certificate for clients. It must be valid for localhost, *.<name>-peers.<namespace>.svc, <name>-rw.<namespace>.svc and <name>-r.<namespace>.svc. With config.web=on, add <name>-peers.<namespace>.svc. Members use a renewed certificate without a restart.',
        ),
        clientAuthoritySecretName: secretName
          .describe('Secret with the authority (ca.crt) of client certificates. Default: clients need no certificate.')
          .exactOptional(),
        operatorSecretName: secretName
          .describe('Secret of type kubernetes.io/tls with the client certificate of the operator.')
          .exactOptional(),
      })
      .meta(
        rules({
          rule: 'has(self.clientAuthoritySecretName) == has(self.operatorSecretName)',
          message:
            'clientAuthoritySecretName and operatorSecretName must be set together: the operator needs a client certificate, too',
        }),
      )
      .describe('Certificate that the members present to clients. You can name other Secrets later.')
      .exactOptional(),
    peers: z
      .object({
        secretName: secretName.describe(
          'Secret of type kubernetes.io/tls (tls.crt, tls.key, ca.crt) with the certificate of the members, valid for server and client authentication and for *.<name>-peers.<namespace>.svc. ca.crt is the authority of all members.',
        ),
      })
      .describe('Certificate for connections between members.')
      .exactOptional(),
  })
  .describe('Certificates of your own. Default: those that the operator issues, unless security.mode is Disabled.');

const scheduling = z.object({
  nodeSelector: textMap.describe('Labels that the nodes must have.').exactOptional(),
  affinity: affinity.describe('Affinity of the pods.').exactOptional(),
  tolerations: z.array(toleration).max(64).describe('Tolerations of the pods.').exactOptional(),
  topologySpreadConstraints: z
    .array(topologySpreadConstraint)
    .max(16)
    .describe('How pods are spread. Default: over nodes and zones, if possible. An empty list turns this off.')
    .exactOptional(),
  priorityClassName: z.string().max(253).describe('Priority class of the pods.').exactOptional(),
  leaderZone: z
    .string()
    .max(63)
    .describe(
      'Zone (topology.kubernetes.io/zone) whose members lead while they are healthy. A change moves and restarts no pod.',
    )
    .exactOptional(),
});

const serviceAccount = z
  .object({
    annotations: textMap.describe(
      'Annotations, such as eks.amazonaws.com/role-arn for access to an archive. They affect only pods that start later.',
    ),
  })
  .describe('The service account of the pods, <name>-members.');

/** `spec`. */
export const clusterSpec = z
  .object({
    replicas: z
      .int()
      .min(1)
      .max(CQL_SERVERS_MAX)
      .default(3)
      .describe(
        `Number of voting members: 1, 3 or 5. Scaling adds or removes one member at a time. With storage.cql, this is the number of servers: 1 to ${CQL_SERVERS_MAX}.`,
      ),
    image: image.describe('Image of the members.'),
    storage: storage.describe('Volumes of the members, or a database.'),
    bootstrap: bootstrap.exactOptional(),
    hibernate: z
      .boolean()
      .describe('Stops all members, and keeps the volumes, Secrets and Services. Clear it to start the members again.')
      .exactOptional(),
    standby: standby.exactOptional(),
    standbyHost: standbyHost.exactOptional(),
    peerDomain: peerDomain.exactOptional(),
    backup: backup.exactOptional(),
    serviceAccount: serviceAccount.exactOptional(),
    resources: resources.default({}).describe('Resources of each member.'),
    security: security.prefault({}).describe('Encryption of connections, and authentication of clients.'),
    tls: tls.exactOptional(),
    access: access.exactOptional(),
    scheduling: scheduling.default({}).describe('Scheduling of the pods.'),
    settings: settings.prefault({}).describe('Server settings. A change restarts members one at a time.'),
    config: config.exactOptional(),
    env: env.exactOptional(),
    envFrom: envFrom.exactOptional(),
    volumes: volumes.exactOptional(),
    volumeMounts: volumeMounts.exactOptional(),
    service: service.prefault({}).describe('Services for clients.'),
    pod: pod.prefault({}).describe('Metadata and security context of the pods.'),
    inheritedMetadata: inheritedMetadata.exactOptional(),
    clusterDomain: secretName
      .describe('DNS domain of the Kubernetes cluster, for the names in certificates. Default: cluster.local.')
      .exactOptional(),
  })
  .meta(
    rules(
      TLS_RULE,
      ...STANDBY_SPEC_RULES,
      {
        rule: '!has(self.storage.cql) || !has(self.scheduling) || !has(self.scheduling.leaderZone)',
        message: 'scheduling.leaderZone cannot be combined with storage.cql, whose servers have no priorities',
      },
      {
        rule: `has(self.storage.cql) || self.replicas in [${CLUSTER_SIZES.join(', ')}]`,
        fieldPath: '.replicas',
        message: 'must be 1, 3 or 5',
      },
      {
        rule: '!has(self.storage.cql) || !has(self.bootstrap)',
        message:
          'bootstrap cannot be combined with storage.cql: fill the keyspace with "graveyar backup restore" or "graveyar copy" first',
      },
    ),
  )
  .describe('Desired state of the cluster.');

/** `spec` as a user writes it. */
export type ClusterSpecInput = z.input<typeof clusterSpec>;
