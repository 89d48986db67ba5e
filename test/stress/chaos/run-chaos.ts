/**
 * `npm run chaos -- --minutes 5 --seed 1 --nodes 3`: creates the network, runs chaos in it, prints
 * the faults that the store survived, and cleans up. Exits with 1 on any violation. The history
 * stays in the directory that is printed.
 *
 * Starts itself again (`--within`) inside the clients' namespace, where the run takes place.
 */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { enterNetwork, networkWithin } from './network/enter.ts';
import type { NetworkKind } from './network/enter.ts';
import { FAULTS } from '../../support/nemesis/faults.ts';
import { canCutPower, ensureFileSystem } from '../../support/power/file-systems.ts';
import { LASTINGS } from './nemesis.ts';
import type { Lasting } from './nemesis.ts';
import { runChaos } from './run.ts';
import type { RunReport } from './run.ts';

const USAGE = `usage: npm run chaos -- [--minutes <number>] [--seed <number>] [--nodes 1|3|5] [--clients <count>]
                        [--directory <path>] [--network namespaces|proxy|loopback] [--peer-tls] [--archive] [--verify]
                        [--only <parts of faults' names>] [--mostly <parts of faults' names>] [--lasting none|some|all]`;
/** Time besides the faults: start, last recovery, reading all logs, checking. */
const EXTRA_MILLIS = 10 * 60_000;
const NETWORKS = ['namespaces', 'proxy', 'loopback'] as const;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e9)) },
    nodes: { type: 'string', default: '3' },
    clients: { type: 'string', default: '8' },
    directory: { type: 'string' },
    network: { type: 'string', default: 'namespaces' },
    only: { type: 'string', default: '' },
    mostly: { type: 'string' },
    'peer-tls': { type: 'boolean', default: false },
    archive: { type: 'boolean', default: false },
    verify: { type: 'boolean', default: false },
    lasting: { type: 'string', default: 'some' },
    within: { type: 'string' },
  },
});
const minutes = Number(values.minutes);
const seed = Number(values.seed);
const nodes = Number(values.nodes);
const clients = Number(values.clients);
const sane = minutes > 0 && Number.isSafeInteger(seed) && [1, 3, 5].includes(nodes) && clients >= 1 && clients <= 100;
const kind = NETWORKS.find((known) => known === values.network);
const lasting = LASTINGS.find((known) => known === values.lasting);
if (!sane || kind === undefined || lasting === undefined) {
  console.error(USAGE);
  process.exit(2);
}
const directory = values.directory ?? join(tmpdir(), `graveyar-chaos-${seed}-${process.pid}`);

process.exitCode = values.within === undefined ? await outside(kind) : await inside(values.within, lasting);
// After a failure, clients and faults may still wait for the members.
if (process.exitCode !== 0) process.stdout.write('', () => process.exit());

/** Creates the network, and runs the program in it. */
function outside(kind: NetworkKind): Promise<number> {
  if (existsSync(join(directory, 'history.jsonl'))) {
    console.error(`${directory} already has a history: choose another directory with --directory`);
    return Promise.resolve(2);
  }
  mkdirSync(directory, { recursive: true });
  console.log(JSON.stringify({ seed, minutes, nodes, directory }));
  // No package can be installed from within the run's network.
  if (canCutPower()) ensureFileSystem('ext4');
  const command = [fileURLToPath(import.meta.url), '--minutes', values.minutes, '--seed', String(seed)];
  command.push('--nodes', values.nodes, '--clients', values.clients, '--directory', directory, '--only', values.only);
  if (values.mostly !== undefined) command.push('--mostly', values.mostly);
  if (values['peer-tls']) command.push('--peer-tls');
  if (values.archive) command.push('--archive');
  if (values.verify) command.push('--verify');
  command.push('--lasting', values.lasting);
  return enterNetwork({ kind, hosts: nodes, command, millis: minutes * 60_000 + EXTRA_MILLIS });
}

/** The run itself. Prints one JSON line with everything at the end. */
async function inside(name: string, lasting: Lasting): Promise<number> {
  const { network, kind: links, close } = await networkWithin(name, nodes);
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  const onEvent = (text: string): void => {
    console.log(`${(performance.now() / 1000).toFixed(1).padStart(7)} s  ${text}`);
  };
  try {
    const report = await runChaos({
      directory,
      network,
      nodes,
      millis: minutes * 60_000,
      seed,
      clients,
      only: values.only,
      mostly: values.mostly,
      peerTls: values['peer-tls'],
      archive: values.archive,
      verify: values.verify,
      lasting,
      onEvent,
    });
    printTable(report);
    const summary = { seed, nodes, network: links, ...report, directory };
    writeFileSync(join(directory, 'report.json'), JSON.stringify(summary, null, 2));
    console.log(JSON.stringify(summary));
    return report.violations.length === 0 ? 0 : 1;
  } catch (error) {
    console.error(`seed ${seed}: ${(error as Error).stack ?? String(error)}\n(history, logs: ${directory})`);
    return 1;
  } finally {
    close();
  }
}

function printTable({ faults, pauses, violations }: RunReport): void {
  console.log('\n| fault | times | longest until it served, ms | members |\n|---|---:|---:|---|');
  for (const { name, times, longestRecoveryMillis, outcomes } of faults) {
    const members = Object.entries(outcomes).map(([outcome, count]) => `${count} ${outcome}`);
    if (times > 0) console.log(`| ${FAULTS[name]} | ${times} | ${longestRecoveryMillis} | ${members.join(', ')} |`);
  }
  console.log('\n| client | longest pause with a healthy majority, ms | from, s |\n|---|---:|---:|');
  for (const { client, millis, from } of pauses) {
    if (millis > 0) console.log(`| ${client} | ${millis} | ${(from / 1000).toFixed(1)} |`);
  }
  for (const violation of violations.slice(0, 20)) console.log(`VIOLATION ${violation}`);
}
