/**
 * A real S3 server for tests: SeaweedFS from conda-forge, on loopback and without telemetry.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, DeleteObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { condaPrograms } from '../../tooling/kubernetes/conda-programs.ts';
import { eventually } from '../eventually.ts';
import { freePorts } from '../processes/free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';

const [ACCESS_KEY, SECRET_KEY, REGION] = ['test', 'made-up-secret', 'us-east-1'];
const START_MILLIS = 120_000;
const SERVICES = ['master', 'volume', 'filer', 's3'];

/** The variables of every client of the server. With them, the SDK asks nobody else. */
export const S3_ENVIRONMENT = {
  AWS_ACCESS_KEY_ID: ACCESS_KEY,
  AWS_SECRET_ACCESS_KEY: SECRET_KEY,
  AWS_REGION: REGION,
  AWS_EC2_METADATA_DISABLED: 'true',
} as const;

export interface S3Server {
  readonly endpoint: string;
  /** Exists from the start. */
  readonly bucket: string;
  readonly client: S3Client;
  /** A target with a new prefix, reached at the server or at a proxy. */
  newTarget(endpoint?: string): string;
  stop(): Promise<void>;
}

/** Resolves when the server accepts writes. Downloads it once. */
export async function startS3(): Promise<S3Server> {
  process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
  const weed = join(await condaPrograms('seaweedfs'), 'weed');
  const directory = await temporaryDirectory();
  const ports = await freePorts(2 * SERVICES.length);
  const credentials = [{ accessKey: ACCESS_KEY, secretKey: SECRET_KEY }];
  const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List', 'Tagging'] }];
  await writeFile(join(directory.path, 's3.json'), JSON.stringify({ identities }));
  const child = spawn(weed, serverArguments(directory.path, ports), { stdio: 'ignore', cwd: directory.path });
  const exited = once(child, 'exit');
  // SIGTERM takes half a minute.
  const kill = (): boolean => child.kill('SIGKILL');
  process.once('exit', kill);
  const endpoint = `http://127.0.0.1:${ports.at(-2) ?? 0}`;
  const keys = { accessKeyId: ACCESS_KEY, secretAccessKey: SECRET_KEY };
  const client = new S3Client({ endpoint, region: REGION, credentials: keys, forcePathStyle: true });
  const stop = async (): Promise<void> => {
    process.off('exit', kill);
    client.destroy();
    kill();
    await exited;
    await directory.remove();
    for (const [i, service] of SERVICES.entries()) {
      await rm(join(tmpdir(), `seaweedfs-${service}-grpc-${ports[2 * i + 1] ?? 0}.sock`), { force: true });
    }
  };
  const Bucket = 'backups';
  const isWritable = async (): Promise<boolean> => {
    await client.send(new CreateBucketCommand({ Bucket })).catch(() => undefined);
    await client.send(new PutObjectCommand({ Bucket, Key: 'probe', Body: Buffer.alloc(4096) }));
    await client.send(new DeleteObjectCommand({ Bucket, Key: 'probe' }));
    return true;
  };
  try {
    await eventually('SeaweedFS accepts writes', () => isWritable().catch(() => false), START_MILLIS);
  } catch (error) {
    await stop();
    throw error;
  }
  const newTarget = (at = endpoint): string => `s3://${Bucket}/${randomUUID()}?endpoint=${at}`;
  return { endpoint, bucket: Bucket, client, newTarget, stop };
}

function serverArguments(directory: string, ports: readonly number[]): string[] {
  return [
    ...['server', `-dir=${directory}`, '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false'],
    ...SERVICES.flatMap((name, i) => [
      `-${name}.port=${ports[2 * i] ?? 0}`,
      `-${name}.port.grpc=${ports[2 * i + 1] ?? 0}`,
    ]),
    ...['-s3', '-s3.port.iceberg=0', `-s3.config=${directory}/s3.json`],
    ...[`-filer.localSocket=${directory}/filer.sock`, `-s3.localSocket=${directory}/s3.sock`],
    ...['-master.volumeSizeLimitMB=256', '-volume.max=100', '-volume.preStopSeconds=0', '-volume.minFreeSpace=0'],
  ];
}
