/**
 * Microsoft's emulator of Azure Blob Storage, on loopback, in memory and without telemetry.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { BlobServiceClient, StorageSharedKeyCredential } from '@azure/storage-blob';
import { Daemon } from '../../tooling/kubernetes/daemon.ts';
import { npmProgram } from '../../tooling/npm-programs.ts';
import { freePorts } from '../processes/free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';

export const AZURE_ENVIRONMENT = { AZURE_STORAGE_KEY: btoa('a made-up key') };

/** Resolves when the account `shop` has the container `backups`. Downloads the emulator once. */
export async function startAzurite() {
  const main = join(await npmProgram('azurite'), 'dist/src/blob/main.js');
  const directory = await temporaryDirectory();
  const [port = 0] = await freePorts(1);
  const key = AZURE_ENVIRONMENT.AZURE_STORAGE_KEY;
  const flags = ['--blobHost', '127.0.0.1', '--blobPort', `${port}`, '--inMemoryPersistence', '--disableTelemetry'];
  const daemon = new Daemon({
    program: process.execPath,
    args: [main, ...flags, '--silent'],
    environment: { AZURITE_ACCOUNTS: `shop:${key}` },
    logDirectory: directory.path,
  });
  await daemon.start(() => Promise.resolve(daemon.logTail().includes('successfully listens')), 120_000);
  const endpoint = `http://127.0.0.1:${port}`;
  const service = new BlobServiceClient(`${endpoint}/shop`, new StorageSharedKeyCredential('shop', key));
  const { containerClient: container } = await service.createContainer('backups');
  return {
    endpoint,
    service,
    container,
    newTarget: (at = endpoint): string => `azure://shop/backups/${randomUUID()}?endpoint=${at}/shop`,
    stop: (): Promise<void> => daemon.stop().then(directory.remove),
  };
}
