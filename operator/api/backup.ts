/**
 * `spec.backup` and `spec.bootstrap.fromBackup` of a GraveyarCluster, which name an archive in the
 * same way. The patterns admit no `$`, because Kubernetes expands `$(NAME)` in arguments.
 */
import * as z from 'zod';
import { secretName } from './kubernetes-fields.ts';

const S3_TARGET = /^s3:\/\/[-A-Za-z0-9._]+(\/[-A-Za-z0-9_=][-A-Za-z0-9._=]*)*\/?$/;
const AZURE_TARGET = /^azure:\/\/[a-z0-9]{3,24}\/[a-z0-9][-a-z0-9]{1,61}[a-z0-9](\/[-A-Za-z0-9._]*[-A-Za-z0-9_])*\/?$/;

const archiveLocation = z.object({
  target: z
    .string()
    .max(512)
    .regex(new RegExp(`${S3_TARGET.source}|${AZURE_TARGET.source}`))
    .describe(
      'Where the archive is: s3://bucket/prefix or azure://account/container/prefix. The bucket or container must exist. Each store needs its own prefix.',
    ),
  endpoint: z
    .string()
    .max(512)
    .regex(/^https?:\/\/([A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?(\/[-A-Za-z0-9._/]*)?$/)
    .describe('URL of the S3 server or the blob service, as https://host:port. Default: AWS or Azure.')
    .exactOptional(),
  region: z
    .string()
    .max(64)
    .regex(/^[-A-Za-z0-9_]+$/)
    .describe('Region of the bucket. AWS needs it, unless the service account provides it.')
    .exactOptional(),
  pathStyle: z
    .boolean()
    .describe(
      'Whether the bucket is in the path of requests instead of the host name. Default: true if endpoint is set.',
    )
    .exactOptional(),
  credentialsSecretName: secretName
    .describe(
      'Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or with one of AZURE_STORAGE_CONNECTION_STRING, AZURE_STORAGE_KEY and AZURE_STORAGE_SAS_TOKEN. Pods read it when they start. Default: the identity of the service account <name>-members. The identity of the node is never used.',
    )
    .exactOptional(),
  encryptionSecretName: secretName
    .describe(
      'Secret whose entry "key" is the encryption key of the archive. Create the key with "openssl rand -hex 32". Default: no encryption.',
    )
    .exactOptional(),
  authoritySecretName: secretName
    .describe("Secret with the authority (ca.crt) of the endpoint's certificate. Default: the public authorities.")
    .exactOptional(),
});

export const backup = archiveLocation
  .extend({
    retention: z
      .string()
      .max(5)
      .regex(/^[1-9][0-9]{0,3}[hd]$/)
      .describe('How far back the archive can restore, in hours or days: 36h, 30d. Default: forever.')
      .exactOptional(),
  })
  .describe('Archives all events continuously. A change restarts members one at a time. Default: no archive.');

export const fromBackup = archiveLocation
  .extend({
    time: z
      .string()
      .max(40)
      .regex(/^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]{1,6})?(Z|[+-][0-9]{2}:[0-9]{2})$/)
      .describe('Restores the events up to this time, as 2026-03-01T09:14:00Z. Default: all.')
      .exactOptional(),
    lineage: z
      .string()
      .max(128)
      .regex(/^[-A-Za-z0-9]+$/)
      .describe(
        'Which lineage to restore, if the target has several. Each restored store has its own lineage. Default: the newest.',
      )
      .exactOptional(),
    salvage: z
      .boolean()
      .describe(
        'Whether to restore a damaged archive without the events of its lost files. Cannot be combined with time.',
      )
      .exactOptional(),
  })
  .describe(
    'Restores an archive. The cluster keeps the id of the archived cluster. You can correct the credentials and the endpoint at any time, and the other fields while the restore is failing.',
  );

/** Where an archive is, and how to get at it. */
export type ArchiveLocation = z.output<typeof archiveLocation>;

/** Returns whether there is a place, and it is in Azure Blob Storage. */
export function isOnAzure(place: ArchiveLocation | undefined): boolean {
  return place?.target.startsWith('azure:') === true;
}
