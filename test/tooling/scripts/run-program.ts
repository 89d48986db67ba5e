/**
 * `npm run bench|chaos|simulate -- [NAME] [ARGUMENTS]`: becomes the program of that name. Lists the
 * names if the name is unknown, or missing where there is no default.
 */
import { join } from 'node:path';
import { SERVER_MEMORY_MIB } from '../../bench/server-memory.ts';

type Programs = Readonly<Record<string, readonly [path: string, purpose: string]>>;

/** The empty name is the default. */
const SCRIPTS: Readonly<Record<string, Programs>> = {
  bench: {
    manual: ['bench/run-manual.ts', 'all tables of the performance page, or the named parts'],
    peers: ['bench/peers/run-peers.ts', 'appends and loads, compared with etcd, NATS, UmaDB and PostgreSQL'],
    distance: ['bench/peers/run-distance.ts', 'appends on members that are 100 ms apart, compared with etcd'],
    chart: ['bench/peers/chart.ts', 'the chart of the performance page, from the output of manual'],
    volume: ['bench/latency/run-volume.ts', 'latency on an imitation of a network volume, compared with PostgreSQL'],
    start: ['bench/latency/command-start.ts', 'how long a command and a server of the built package take to start'],
    restarts: ['bench/latency/run-restarts.ts', 'what a client feels of a rolling update'],
    breadth: ['bench/breadth/run-breadth.ts', 'processor time of each feature through each interface'],
    reads: ['bench/reads.ts', 'processor time of reads and of deliveries to subscribers'],
    search: ['bench/search/run-search.ts', 'searches compared with a read, and appends during a search'],
    indexes: ['bench/search/run-indexes.ts', 'lookups in a small and a large store, and what indexes cost appends'],
    conditions: ['bench/search/run-conditions.ts', 'appends with a condition on a tag and on an indexed field'],
    failover: ['bench/failover.ts', 'time from killing the leader to the next append'],
    recovery: ['bench/recovery.ts', 'time to recover from network partitions'],
    large: ['bench/large/run-large.ts', 'the tasks of an operator on 50 million events with 1 GiB, beside a writer'],
    'stream-scale': ['bench/stream-scale.ts', 'loads, appends and restarts with 1 and 10 million streams'],
    erasure: ['bench/erasure.ts', 'bytes written for erasures in a store of 1 GiB'],
    import: ['bench/import.ts', 'a large import, and the restart after it'],
    move: ['bench/move.ts', 'an import from a running store, and its last step'],
    export: ['bench/export/run-export.ts', 'the Parquet export, compared with the JSON export'],
    backup: [
      'bench/backup/run-backup.ts',
      'backup and restore, compared with export and import; appends while archiving',
    ],
    replay: ['bench/consumer-groups/run-replay.ts', 'listing and replaying 100,000 parked events'],
    undo: ['bench/backup/run-undo.ts', 'bringing 2,000 deleted streams back'],
    groups: ['bench/consumer-groups/run-groups.ts', 'consumer groups'],
    'due-times': ['bench/consumer-groups/run-due-times.ts', 'a consumer group with millions of due times'],
    webhooks: ['bench/consumer-groups/run-webhooks.ts', 'webhooks against a bare HTTP client'],
    projections: ['bench/projections/run-projections.ts', 'a server projection, compared with the bare sandbox'],
    kurrent: ['bench/kurrent/run-kurrent.ts', 'reads, links, scripts and appends through the KurrentDB API'],
    security: ['bench/security.ts', 'the cost of TLS, tokens and JWTs'],
    page: ['bench/page.ts', 'the web page: its size, its cost to appends, and its memory in a live tail'],
    'worst-delay': ['bench/worst-delay/worst-delay.ts', 'how long one caller can delay the appends of others'],
    cql: ['bench/cql/run-cql-bench.ts', 'the CQL engine on three Cassandra nodes'],
    'cql-appends': ['bench/cql/run-cql-appends.ts', 'what an append costs on the CQL engine, beside a release'],
    'cql-scale': ['bench/cql/run-cql-scale.ts', 'the CQL engine at two sizes, and its tables after deletions'],
    stages: ['bench/stages.ts', 'processor time of each stage of an append, with and without workers'],
    log: ['bench/parts/segment-log.ts', 'the log alone'],
  },
  chaos: {
    '': ['stress/chaos/run-chaos.ts', 'faults on the members of a cluster'],
    cql: ['stress/chaos/cql/run-cql-chaos.ts', 'faults on servers and on their Cassandra nodes'],
    groups: ['stress/chaos/run-groups-soak.ts', 'restarts of consumers and members, for a long time'],
  },
  simulate: {
    '': ['stress/simulation/campaign/simulate.ts', 'Raft cores or whole members'],
    cql: ['stress/simulation/cql/simulate-cql.ts', 'servers over a model of a CQL database'],
  },
};

const [script = '', ...args] = process.argv.slice(2);
const programs = SCRIPTS[script] ?? {};
const name = args[0]?.startsWith('-') === false ? (args.shift() ?? '') : '';
const program = Object.hasOwn(programs, name) ? programs[name] : undefined;
if (program === undefined) {
  console.log(`${name === '' ? '' : `there is no "${name}"\n`}usage: npm run ${script} -- NAME [ARGUMENTS]\n`);
  for (const [each, [, purpose]] of Object.entries(programs))
    console.log(`  ${(each || '(none)').padEnd(15)}${purpose}`);
  process.exitCode = name === '' ? 0 : 2;
} else {
  // The manual quotes the pauses of chaos runs too.
  if (script === 'bench' || script === 'chaos') process.env['TEST_MEMORY_LIMIT'] ??= `${SERVER_MEMORY_MIB}MiB`;
  // The program takes over this process, so it gets the signals and cleans up after itself.
  process.execve?.(process.execPath, [process.execPath, join(import.meta.dirname, '../..', program[0]), ...args]);
}
