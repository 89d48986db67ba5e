/**
 * A prefix in a container of Azure Blob Storage as a target. Each file is a block blob that one
 * request writes. That is atomic, leaves no uncommitted blocks, and allows 5,000 MiB.
 */
import { hash } from 'node:crypto';
import type { Agent } from 'node:http';
import type { ContainerClient } from '@azure/storage-blob';
import { BackupError } from '../backup-error.ts';
import { azureAccount } from './azure-account.ts';
import type { AzureAccount } from './azure-account.ts';
import { accessTokens } from './azure-identity.ts';
import { BlobServiceClient, newPipeline, StorageSharedKeyCredential } from './azure-library.ts';
import { azureCode, azureRequests } from './azure-requests.ts';
import { agentFor } from './http-proxy.ts';
import { READ_BYTES } from './requests.ts';
import type { Ask } from './requests.ts';
import { OLD_VERSIONS, urlOf } from './target.ts';
import type { AzureLocation, BackupTarget, Listing, TargetOptions } from './target.ts';

/** The SDK parses a page on the main thread, and Azure's own size of 5,000 would stall appends. */
const PAGE_BLOBS = 250;

/** Creates the target object. It sends no request yet. Throws as {@link azureAccount} does. */
export function azureTarget(place: AzureLocation, options: TargetOptions): BackupTarget {
  const { prefix } = place;
  const account = azureAccount(place, options.environment);
  const { agent, through } = agentFor(account.endpoint, options.environment);
  const container = connect(place.account, account, agent, options).getContainerClient(place.container);
  const ask = azureRequests(urlOf(place) + through, account.source, options);
  return {
    url: urlOf(place),
    signal: options.signal,
    list: (folder) => list(container, ask, folder === '' ? prefix : `${prefix}${folder}/`),
    read: (path, length) =>
      ask(`read ${path} in`, length ?? READ_BYTES, (signal) => read(container, prefix + path, length, signal)),
    prepare: () => Promise.resolve(),
    write: async (path, bytes) => {
      // Azure refuses the blob if it arrives with another digest.
      const blobHTTPHeaders = { blobContentMD5: hash('md5', bytes, 'buffer') };
      await ask(`write ${path} to`, bytes.length, (abortSignal) =>
        container.uploadBlockBlob(prefix + path, bytes, bytes.length, { abortSignal, blobHTTPHeaders }),
      );
    },
    remove: (path) => ask(`remove ${path} from`, 0, (signal) => remove(container, prefix + path, signal)),
    sweep: () => Promise.resolve(),
    oldVersions: () => oldVersions(place, container, ask),
    close: () => agent.destroy(),
  };
}

function connect(name: string, account: AzureAccount, agent: Agent, options: TargetOptions): BlobServiceClient {
  const { endpoint, credential } = account;
  const key = credential.kind === 'key' ? new StorageSharedKeyCredential(name, credential.secret) : undefined;
  const token = credential.kind === 'identity' ? accessTokens(credential, options) : null;
  // Without a proxy here, the SDK would read one from the environment. Our agent replaces it.
  const pipeline = newPipeline(key, {
    retryOptions: { maxTries: 1 },
    proxyOptions: { host: endpoint.origin, port: 0 },
  });
  pipeline.factories.push({
    create: (next) => ({
      sendRequest: async (request) => {
        if (token !== null) request.headers.set('authorization', `Bearer ${await token()}`);
        return next.sendRequest(Object.assign(request, { agent }));
      },
    }),
  });
  return new BlobServiceClient(endpoint.href + (credential.kind === 'sas' ? `?${credential.secret}` : ''), pipeline);
}

async function read(
  container: ContainerClient,
  name: string,
  length: number | undefined,
  abortSignal: AbortSignal,
): Promise<Buffer | null> {
  try {
    const blob = await container.getBlobClient(name).download(0, length, { abortSignal, maxRetryRequests: 0 });
    return Buffer.concat((await Array.fromAsync(blob.readableStreamBody ?? [])) as Buffer[]);
  } catch (error) {
    if (azureCode(error) === 'BlobNotFound') return null;
    // The file is empty.
    if (azureCode(error) === 'InvalidRange') return Buffer.alloc(0);
    throw error;
  }
}

async function remove(container: ContainerClient, name: string, abortSignal: AbortSignal): Promise<void> {
  try {
    await container.deleteBlob(name, { abortSignal }).catch((error: unknown) => {
      if (azureCode(error) !== 'SnapshotsPresent') throw error;
      // Snapshots would keep erased content. Not every kind of account has them.
      return container.deleteBlob(name, { abortSignal, deleteSnapshots: 'include' });
    });
  } catch (error) {
    if (azureCode(error) !== 'BlobNotFound') throw error;
  }
}

interface Paged<Page> {
  byPage(settings: { continuationToken?: string; maxPageSize: number }): AsyncIterable<Page>;
}

/** Yields each page. Only a page without a marker is the last one; any page may be empty. */
async function* pagesOf<Page extends { continuationToken?: string }>(
  ask: Ask,
  listing: (abortSignal: AbortSignal) => Paged<Page>,
): AsyncGenerator<Page> {
  const fetch = async (marker: string, signal: AbortSignal): Promise<Page> => {
    const settings = { ...(marker !== '' && { continuationToken: marker }), maxPageSize: PAGE_BLOBS };
    try {
      for await (const page of listing(signal).byPage(settings)) {
        if (marker === '' || page.continuationToken !== marker) return page;
        break;
      }
    } catch (error) {
      // The SDK takes any XML for a listing, and then misses its fields.
      if (!(error instanceof TypeError)) throw error;
    }
    throw new Error('the answer is not the next page of a listing, so it may be from a proxy or another server');
  };
  let marker = '';
  do {
    const page = await ask('list', 0, fetch.bind(null, marker));
    yield page;
    marker = page.continuationToken ?? '';
  } while (marker !== '');
}

async function list(container: ContainerClient, ask: Ask, prefix: string): Promise<Listing> {
  const files: Listing['files'][number][] = [];
  // A folder may appear on several pages.
  const folders = new Set<string>();
  const pages = pagesOf(ask, (abortSignal) => container.listBlobsByHierarchy('/', { prefix, abortSignal }));
  for await (const { segment } of pages) {
    for (const { name, properties } of segment.blobItems) {
      const { contentLength: bytes = 0, lastModified } = properties;
      // Some tools create an empty blob for a folder.
      if (name !== prefix) files.push({ name: name.slice(prefix.length), bytes, modifiedAt: lastModified.getTime() });
    }
    for (const { name } of segment.blobPrefixes ?? []) folders.add(name.slice(prefix.length, -1));
  }
  return { files, folders: [...folders] };
}

/**
 * Looks for the old copies themselves. The account's settings need more rights, and do not tell:
 * deleted blobs stay recoverable after soft delete is turned off.
 */
async function oldVersions(place: AzureLocation, container: ContainerClient, ask: Ask): Promise<string | null> {
  // Soft delete keeps an overwritten blob as a deleted snapshot.
  const options = { prefix: place.prefix, includeDeleted: true, includeSnapshots: true, includeVersions: true };
  try {
    for await (const page of pagesOf(ask, (abortSignal) => container.listBlobsFlat({ ...options, abortSignal }))) {
      const blobs = page.segment.blobItems;
      const found: string[] = [];
      if (blobs.some(({ deleted }) => deleted)) found.push('soft delete keeps removed blobs, even if it is off now');
      if (blobs.some(({ versionId }) => versionId !== undefined)) found.push('the blobs have versions');
      if (found.length > 0) return `${found.join(', and ')}: in the account ${place.account}, ${OLD_VERSIONS}`;
    }
    return null;
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    const question = `whether the account ${place.account} has soft delete or versioning`;
    return `cannot tell ${question} (${error.message}); if so, ${OLD_VERSIONS}`;
  }
}
