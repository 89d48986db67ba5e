/**
 * The end-to-end run: a Kubernetes node with real pods, the charts installed by Helm, and a client
 * that appends through the Service without pause while pods are killed and the store is scaled,
 * upgraded and reinstalled. `--short` runs fewer phases; `--only TEXT` runs those with this text
 * in their names, and those that they need; `--report FILE` also writes the report as JSON. Exits
 * with 1 if a phase fails, or if an acknowledged event is lost or duplicated. `--cql` runs the
 * phases of a store over Cassandra instead.
 *
 * Everything is downloaded and built first. The node then runs in an isolated machine
 * (`machine.ts`) without an external network.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { helmProgram } from '../../tooling/kubernetes/binaries.ts';
import { condaPrograms } from '../../tooling/kubernetes/conda-programs.ts';
import { buildImage, buildReleaseImage } from '../../tooling/kubernetes/image/build-image.ts';
import { machineObstacle, runInMachine } from '../../tooling/kubernetes/machine.ts';
import { prepareNode, startNode } from '../../tooling/kubernetes/node/node.ts';
import { npmProgram } from '../../tooling/npm-programs.ts';
import { AppendingClient } from '../../support/client/appending-client.ts';
import { cassandraJars, cassandraJava } from '../../support/cql/cassandra-files.ts';
import { LAST_RELEASE } from '../../support/releases/checkout.ts';
import { CONDA_VERSIONS } from '../../tooling/kubernetes/versions.ts';
import { loadCompatibleSdk } from './phases/compatible-client.ts';
import { OtherStore } from './other-store.ts';
import { cqlPhases } from './phases/cql-phases.ts';
import { phases } from './phases/phases.ts';
import type { Phase } from './phases/phases.ts';
import { RELEASED } from './phases/release-upgrade.ts';
import { formatReport, isGood } from './report.ts';
import type { PhaseReport, Report } from './report.ts';
import type { Scene } from './scene.ts';
import { TestCluster } from './test-cluster.ts';
import type { Image } from './test-cluster.ts';
import { VerifyingClient } from './verifying-client.ts';

/** What the process outside the machine prepares for the one inside. */
interface Inside {
  readonly form: Report['form'];
  /** Texts in the names of the phases to run; empty: all. */
  readonly only: readonly string[];
  readonly report: string;
  /**
   * The directory for diagnoses of failures. It is outside the machine, so that the files survive.
   */
  readonly diagnoses: string;
  readonly helm: string;
  /** Of the images. */
  readonly archives: readonly string[];
  readonly imageBytes: number;
}

const VARIABLE = 'GRAVEYAR_E2E';
const RUN_MILLIS = { short: 30 * 60_000, cql: 30 * 60_000, full: 90 * 60_000 };
const REPOSITORY = 'docker.io/library/graveyar-db';
const IMAGES: readonly [Image, Image] = [
  { repository: REPOSITORY, tag: 'test' },
  { repository: REPOSITORY, tag: 'next' },
];

async function outside(): Promise<number> {
  const options = {
    short: { type: 'boolean', default: false },
    cql: { type: 'boolean', default: false },
    only: { type: 'string', multiple: true },
    report: { type: 'string' },
  } as const;
  const { values } = parseArgs({ options });
  const form = values.cql ? 'cql' : values.short ? 'short' : 'full';
  const obstacle = machineObstacle();
  if (obstacle !== null) throw new Error(`real pods cannot be run here: ${obstacle}`);
  await prepareNode();
  if (form === 'full') {
    await loadCompatibleSdk();
    await condaPrograms('seaweedfs');
    await npmProgram('azurite');
  }
  if (form === 'cql') await Promise.all([cassandraJars(), cassandraJava()]);
  const helm = await helmProgram();
  const { archive, bytes: imageBytes } = await buildImage(IMAGES[0].tag);
  const only = values.only ?? [];
  const isUpgraded = chosen(form, only).some(({ apart }) => apart === RELEASED);
  const archives = [archive, ...(isUpgraded ? [await buildReleaseImage(LAST_RELEASE)] : [])];
  const scratch = mkdtempSync(join(tmpdir(), 'graveyar-e2e-'));
  const report = join(scratch, 'report.json');
  try {
    const inside: Inside = { form, only, report, diagnoses: tmpdir(), helm, archives, imageBytes };
    process.env[VARIABLE] = JSON.stringify(inside);
    const code = await runInMachine([process.execPath, fileURLToPath(import.meta.url)], RUN_MILLIS[form]);
    // There is no report if the run failed before the end of its first phase.
    if (values.report !== undefined && existsSync(report)) writeFileSync(values.report, readFileSync(report));
    return code;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function inside({ form, only, report: file, diagnoses, helm, archives, imageBytes }: Inside): Promise<number> {
  const started = performance.now();
  const node = await startNode();
  for (const archive of archives) await node.runtime.importImages(archive);
  const [now, next] = IMAGES.map(({ repository, tag }) => `${repository}:${tag}`);
  await node.runtime.ctr('images', 'tag', now ?? '', next ?? '');
  const cluster = new TestCluster(node, helm);
  const startSeconds = (performance.now() - started) / 1000;
  console.log(`the Kubernetes ${CONDA_VERSIONS.kubernetes} node is ready after ${startSeconds.toFixed(0)} s`);
  // The pause leaves processor time for the database.
  const ofRun = form === 'cql' ? new AppendingClient(cluster.address, 50) : new VerifyingClient(cluster.address);
  const notes: string[] = [];
  const sceneOf = (client: AppendingClient | VerifyingClient): Scene => ({
    cluster,
    images: IMAGES,
    acknowledged: () => client.acknowledged,
    beginToAppend: () => client.start(),
    useFromNow: (options) => client.use(options),
    lastRetry: () => client.lastRetry,
    quietly: (work) => client.quietly(work),
    note: (line) => void notes.push(line),
  });
  const reports: PhaseReport[] = [];
  const report: Report = { form, kubernetes: CONDA_VERSIONS.kubernetes, startSeconds, imageBytes, phases: reports };
  for (const phase of chosen(form, only)) {
    const apart = phase.apart === undefined ? null : new OtherStore(cluster, phase.apart);
    const client = apart === null ? ofRun : new AppendingClient(apart.address);
    const phaseReport = { ...(await runPhase(phase, sceneOf(client), client)), notes: notes.splice(0) };
    for (const line of phaseReport.notes) console.log(`   ${line}`);
    reports.push(phaseReport);
    writeFileSync(file, JSON.stringify(report, null, 2));
    if (phaseReport.failure !== '') {
      console.log(await cluster.diagnose(diagnoses));
      break;
    }
    if (apart === null) continue;
    await client.stop();
    await node.plane.api.delete(`/api/v1/namespaces/${apart.namespace}`);
  }
  console.log(`\n${formatReport(report)}`);
  // Processes that still run end with the machine.
  return isGood(report) ? 0 : 1;
}

/** The phases with one of these texts in their names, and those that they need. */
function chosen(form: Report['form'], only: readonly string[]): readonly Phase[] {
  const all = form === 'cql' ? cqlPhases() : phases(form);
  const wanted = all.filter(({ name }) => only.length === 0 || only.some((text) => name.includes(text)));
  const count = wanted.length === 0 ? 1 : Math.max(...wanted.map(({ needs = 3 }) => needs));
  const needed = all.filter(({ apart, alone }) => apart === undefined && alone === undefined).slice(0, count);
  return all.filter((phase) => needed.includes(phase) || wanted.includes(phase));
}

async function runPhase(
  { name, run, alone }: Phase,
  scene: Scene,
  client: AppendingClient | VerifyingClient,
): Promise<Omit<PhaseReport, 'notes'>> {
  const started = performance.now();
  console.log(`-- ${name}`);
  let failure = '';
  let verdict = { lost: 0, duplicated: 0, first: '' };
  try {
    await run(scene);
    if (alone === undefined) verdict = await client.judge();
    failure = verdict.first;
  } catch (error) {
    failure = `${(error as Error).message}${client.lastRetry === '' ? '' : `; last retry of an append: ${client.lastRetry}`}`;
  }
  if (client.failure !== null) failure = `an append failed permanently: ${client.failure.message}; ${failure}`;
  const appended = alone === undefined ? client.take() : { acknowledged: 0, longestGapMillis: 0 };
  const seconds = (performance.now() - started) / 1000;
  const gap = (appended.longestGapMillis / 1000).toFixed(1);
  console.log(`   ${seconds.toFixed(0)} s, ${appended.acknowledged} appends, longest gap ${gap} s ${failure}`);
  return { name, seconds, ...appended, lost: verdict.lost, duplicated: verdict.duplicated, failure };
}

const prepared = process.env[VARIABLE];
// Exits explicitly, because the client and the volumes keep running.
process.exit(prepared === undefined ? await outside() : await inside(JSON.parse(prepared) as Inside));
