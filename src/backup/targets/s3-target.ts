/**
 * A prefix in an S3 bucket as a target. It uses only what all providers support: whole buffers with
 * `Content-MD5`, single deletes, and no checksum headers of the SDK.
 */
import { createHash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetBucketVersioningCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { BackupError } from '../backup-error.ts';
import { targetProxy } from './http-proxy.ts';
import type { TargetProxy } from './http-proxy.ts';
import { READ_BYTES } from './requests.ts';
import type { Ask } from './requests.ts';
import { s3Requests } from './s3-requests.ts';
import { OLD_VERSIONS, urlOf } from './target.ts';
import type { BackupTarget, Listing, S3Location, TargetOptions } from './target.ts';

interface Connection {
  readonly client: S3Client;
  readonly proxy: TargetProxy | null;
  readonly isGoogle: boolean;
}

/** Creates the target object. It sends no request yet. */
export function s3Target(place: S3Location, options: TargetOptions): BackupTarget {
  const { bucket: Bucket, prefix } = place;
  const url = urlOf(place);
  const { client, proxy, isGoogle } = connect(place, options.environment);
  const ask = s3Requests(proxy === null ? url : `${url} through the proxy ${proxy.host}`, Bucket, options);
  return {
    url,
    signal: options.signal,
    list: (folder) => list(client, ask, Bucket, folder === '' ? prefix : `${prefix}${folder}/`),
    read: (path, length) =>
      ask(`read ${path} in`, length ?? READ_BYTES, async (abortSignal) => {
        const range = length === undefined ? {} : { Range: `bytes=0-${length - 1}` };
        try {
          const command = new GetObjectCommand({ Bucket, Key: prefix + path, ...range });
          const { Body } = await client.send(command, { abortSignal });
          const bytes = (await Body?.transformToByteArray()) ?? new Uint8Array(0);
          return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
        } catch (error) {
          if ((error as Error).name === 'NoSuchKey') return null;
          // The file is empty.
          if ((error as Error).name === 'InvalidRange') return Buffer.alloc(0);
          throw error;
        }
      }),
    prepare: () => Promise.resolve(),
    write: async (path, Body) => {
      const input = { Bucket, Key: prefix + path, Body, ContentMD5: createHash('md5').update(Body).digest('base64') };
      await ask(`write ${path} to`, Body.length, (abortSignal) =>
        client.send(new PutObjectCommand(input), { abortSignal }),
      );
    },
    remove: async (path) => {
      await ask(`remove ${path} from`, 0, (abortSignal) =>
        client
          .send(new DeleteObjectCommand({ Bucket, Key: prefix + path }), { abortSignal })
          .catch((error: unknown) => {
            // Google returns this error for a missing object, where AWS reports success.
            if ((error as Error).name !== 'NoSuchKey') throw error;
          }),
      );
    },
    sweep: () => Promise.resolve(),
    oldVersions: () => (isGoogle ? Promise.resolve(softDeletion(Bucket)) : oldVersions(client, ask, Bucket)),
    close: () => {
      client.destroy();
    },
  };
}

function connect(place: S3Location, variables: TargetOptions['environment']): Connection {
  const variable = (name: string): string | undefined => (variables[name] === '' ? undefined : variables[name]);
  const endpoint = place.endpoint ?? variable('AWS_ENDPOINT_URL_S3') ?? variable('AWS_ENDPOINT_URL');
  const named = place.region ?? variable('AWS_REGION') ?? variable('AWS_DEFAULT_REGION');
  // Other providers mostly ignore the region, but a signature needs one.
  const region = named ?? (endpoint === undefined ? undefined : 'us-east-1');
  // A Secret that was made from a file often ends with a line end.
  const [accessKeyId, secretAccessKey, sessionToken] = ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY', 'SESSION_TOKEN'].map(
    (name) => variable(`AWS_${name}`)?.trim(),
  );
  const hasKeys = accessKeyId !== undefined && secretAccessKey !== undefined;
  const session = sessionToken === undefined ? {} : { sessionToken };
  const address = URL.parse(endpoint ?? `https://s3.${region ?? 'us-east-1'}.amazonaws.com`);
  if (address === null) {
    const what =
      endpoint === undefined ? 'the region must be like eu-west-1' : 'AWS_ENDPOINT_URL must be like https://host:port';
    throw new BackupError('INVALID_ARGUMENT', what);
  }
  const proxy = targetProxy(address, variables);
  const client = new S3Client({
    ...(proxy === null ? {} : { requestHandler: proxy.agents }),
    ...(endpoint === undefined ? { followRegionRedirects: true } : { endpoint }),
    ...(region === undefined ? {} : { region }),
    ...(hasKeys ? { credentials: { accessKeyId, secretAccessKey, ...session } } : {}),
    forcePathStyle: place.pathStyle ?? endpoint !== undefined,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // The SDK does not repeat a download that is cut.
    maxAttempts: 1,
  });
  return { client, proxy, isGoogle: address.hostname.endsWith('.googleapis.com') };
}

async function list(client: S3Client, ask: Ask, Bucket: string, Prefix: string): Promise<Listing> {
  const files: Listing['files'][number][] = [];
  const folders: string[] = [];
  let ContinuationToken: string | undefined;
  do {
    const input = { Bucket, Prefix, Delimiter: '/', ContinuationToken };
    const page = await ask('list', 0, async (abortSignal) => {
      const found = await client.send(new ListObjectsV2Command(input), { abortSignal });
      if (found.IsTruncated === true && found.NextContinuationToken === undefined)
        throw new Error('the listing is truncated, but has no continuation token');
      return found;
    });
    for (const { Key = '', Size = 0, LastModified } of page.Contents ?? []) {
      // Consoles create an empty object for a folder.
      if (Key !== Prefix)
        files.push({ name: Key.slice(Prefix.length), bytes: Size, modifiedAt: LastModified?.getTime() ?? 0 });
    }
    for (const { Prefix: folder = '' } of page.CommonPrefixes ?? []) folders.push(folder.slice(Prefix.length, -1));
    ContinuationToken = page.IsTruncated === true ? page.NextContinuationToken : undefined;
  } while (ContinuationToken !== undefined);
  return { files, folders };
}

/**
 * Returns the warning about Google's soft delete. It is always given, because the bucket's
 * versioning status does not show whether soft delete is on.
 */
function softDeletion(bucket: string): string {
  return `the bucket ${bucket} is at Google, where soft delete keeps removed objects for 7 days by default: unless soft delete and versioning are off, ${OLD_VERSIONS}`;
}

/** Object lock requires versioning, so one request covers both. */
async function oldVersions(client: S3Client, ask: Ask, Bucket: string): Promise<string | null> {
  try {
    const { Status } = await ask('read the versioning of', 0, (abortSignal) =>
      client.send(new GetBucketVersioningCommand({ Bucket }), { abortSignal }),
    );
    return Status === undefined ? null : `the bucket ${Bucket} has versioning or object lock: ${OLD_VERSIONS}`;
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    return `cannot tell whether the bucket ${Bucket} has versioning (s3:GetBucketVersioning failed with ${(error.cause as Error).name}); if so, ${OLD_VERSIONS}`;
  }
}
