/**
 * The phases of `npm run e2e:kubernetes -- --cql`: a store over a real Cassandra, with the security
 * defaults of its chart. The runner checks the appends, as for `phases.ts`.
 */
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';
import { pause } from '../../../support/within.ts';
import { machineDirectory } from '../../../tooling/kubernetes/machine.ts';
import { NODE_ADDRESS } from '../../../tooling/kubernetes/node/node.ts';
import { startDatabase, SUPERUSER } from '../cql-database.ts';
import type { CqlDatabase } from '../cql-database.ts';
import { hibernate } from './hibernation.ts';
import type { Phase } from './phases.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { clientOptions } from './secured-store.ts';
import { imageValues, NAMESPACE, STORE } from '../test-cluster.ts';

const RELEASE = [STORE, 'charts/graveyar-db', '--namespace', NAMESPACE];
const REST_MILLIS = 50;

/** The phases, in order. */
export function cqlPhases(): readonly Phase[] {
  let database: CqlDatabase | null = null;
  return [
    {
      name: 'install over Cassandra',
      run: async (scene) => {
        database = await install(scene);
      },
    },
    {
      name: 'helm test',
      run: async ({ cluster }) => {
        await cluster.helm('test', STORE, '--namespace', NAMESPACE);
      },
    },
    { name: 'scale 2 to 3', run: (scene) => upgrade(scene, MEMBERS, `replicas=${MEMBERS}`) },
    { name: 'rolling upgrade', run: (scene) => upgrade(scene, MEMBERS, `image.tag=${scene.images[1].tag}`) },
    { name: "kill the leader's pod", run: killLeader },
    { name: 'pause the database', run: (scene) => pauseDatabase(scene, defined(database, 'the database')) },
    { name: 'hibernate and resume', run: hibernate, needs: 1 },
    // Without a metrics server, an autoscaler only enforces its bounds.
    {
      name: 'autoscale 3 to 2',
      run: (scene) => upgrade(scene, 2, 'autoscaling.enabled=true,autoscaling.maxReplicas=2'),
    },
  ];
}

async function install(scene: Scene): Promise<CqlDatabase> {
  const { cluster, images } = scene;
  const database = await startDatabase(join(machineDirectory() ?? '', 'cassandra'), NODE_ADDRESS);
  const { address, authorityFile } = database;
  await cluster.installOperator(images[0]);
  await cluster.kubectl('create', 'namespace', NAMESPACE);
  const keys = ['username', 'password'].map((key) => `--from-literal=${key}=${SUPERUSER}`);
  await cluster.kubectl(
    'create',
    'secret',
    'generic',
    'database',
    '-n',
    NAMESPACE,
    ...keys,
    `--from-file=${authorityFile}`,
  );
  // On a busy machine, a login takes longer than the default timeout.
  const place = { contactPoints: [address], datacenter: 'datacenter1', keyspace: 'orders', timeoutMillis: 30_000 };
  const cql = JSON.stringify({ ...place, credentialsSecretName: 'database', authoritySecretName: 'database' });
  const small = ['--set', 'replicas=2,resources.requests.cpu=50m,resources.requests.memory=128Mi'];
  await cluster.helm('install', ...RELEASE, ...imageValues(images[0]), ...small, '--set-json', `storage.cql=${cql}`);
  await untilCondition(scene, 'Degraded', /PodsNotRunning.*orders/);
  const flags = [
    '--cql-contact-points',
    address,
    '--cql-datacenter',
    place.datacenter,
    '--cql-keyspace',
    place.keyspace,
  ];
  const { code, stderr } = await runGraveyar(['cql', 'init', ...flags, '--create-keyspace', '1'], {
    env: {
      GRAVEYAR_CQL_USERNAME: SUPERUSER,
      GRAVEYAR_CQL_PASSWORD: SUPERUSER,
      GRAVEYAR_CQL_TLS_AUTHORITY: authorityFile,
    },
    timeoutMillis: 200_000,
  });
  if (code !== 0) throw new Error(stderr);
  await cluster.settled(2);
  scene.useFromNow(await clientOptions(cluster, NAMESPACE));
  scene.beginToAppend();
  await appendsGoOn(scene);
  return database;
}

/** Changes values, while a further client with the SDK's defaults appends. It must see no error. */
async function upgrade(scene: Scene, replicas: number, values: string): Promise<void> {
  const { cluster, note } = scene;
  const client = new GraveyarClient(cluster.address, await clientOptions(cluster, NAMESPACE));
  const done = new AbortController();
  const append = async (): Promise<void> => {
    let count = 0;
    for (; !done.signal.aborted; count += 1) {
      await client.append('strict', [{ type: 'tick' }]);
      await pause(REST_MILLIS);
    }
    note(`none of ${count} appends of a second client failed`);
  };
  const change = async (): Promise<void> => {
    await cluster.helm('upgrade', ...RELEASE, '--reuse-values', '--set', values);
    await cluster.settled(replicas);
    await appendsGoOn(scene);
  };
  await Promise.all([append(), change().finally(() => done.abort())]).finally(() => client.close());
}

async function killLeader(scene: Scene): Promise<void> {
  const { cluster } = scene;
  await untilCondition(scene, 'Available', /leader store-/);
  const leader = defined((await cluster.resource())?.status?.leader, 'a leader');
  await cluster.killPod(leader);
  await untilCondition(scene, 'Available', new RegExp(`leader (?!${leader})`));
  await cluster.settled(MEMBERS);
  await appendsGoOn(scene);
}

async function pauseDatabase(scene: Scene, database: CqlDatabase): Promise<void> {
  database.process.kill('SIGSTOP');
  await untilCondition(scene, 'Available', /^False/);
  database.process.kill('SIGCONT');
  await scene.cluster.settled(MEMBERS);
  await appendsGoOn(scene);
}

async function untilCondition({ cluster, note }: Scene, type: string, wanted: RegExp): Promise<void> {
  await cluster.until(`${type} to match ${String(wanted)}`, async () => {
    const found = (await cluster.resource())?.status?.conditions?.find((one) => one.type === type);
    const text = [found?.status, found?.reason, found?.message].join(' ');
    if (!wanted.test(text)) return text;
    note(`${type}: ${text}`);
    return null;
  });
}
