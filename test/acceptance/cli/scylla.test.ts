// The branches for ScyllaDB, through the real driver. No ScyllaDB runs here: the endpoint answers
// with the codes and messages that the source of its versions 2025.1 to 2026.2 has.
import { expect, it } from 'vitest';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { databaseTables } from '../../../src/storage/cql/driver/database-tables.ts';
import { askWithin } from '../../../src/storage/cql/until-answered.ts';
import { startEndpoint } from '../../support/cql/scripted-endpoint.ts';
import type { Answer } from '../../support/cql/scripted-endpoint.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import type { CommandResult } from '../../support/processes/server-process.ts';

const CODES = { unauthorized: 0x2100, invalid: 0x2200, configuration: 0x2300 };
const ENFORCED =
  'Cannot disable tablets for keyspace since tablets are enforced using the `tablets_mode_for_new_keyspaces: enforced` config option.';
const NO_LWT = 'Cannot use LightWeight Transactions for table shop.control: LWT is not yet supported with tablets';
const THROTTLED = 'Per-partition rate limit reached for read in table shop.control, rejected by coordinator';

/** One node of a ScyllaDB. The fields are its configuration, and what was created in it. */
class Scylla {
  commitLog: Answer = [{ value: '"batch"' }];
  versions: Answer = [{ version: '2025.1.2-0.20250401.0123456789ab' }];
  /** The answer to a keyspace that opts out of tablets. */
  optOut: Answer = [];
  /** The answer to a change of a table. */
  altering: Answer = [];
  readonly waits = new Map<string, string>();
  readonly compressions = new Map<string, Record<string, string>>();
  hasDurableWrites = true;
  hasLwtOnTablets = false;
  hasTablets = true;
  readonly tables: string[] = [];
  readonly format = new Map<string, number>();

  readonly answer = (statement: string): Answer => {
    const [, id = '', version] = /format.*(?:VALUES \(|id = )(\d)(?:, (\d))?/.exec(statement) ?? [];
    if (version !== undefined) this.format.set(id, Number(version));
    else if (id !== '') return this.format.has(id) ? [{ version: this.format.get(id) ?? 0 }] : [];
    if (statement.includes('system.local')) return [{ data_center: 'dc1', release_version: '3.0.8' }];
    if (statement.includes("'scylla_local'")) return [{ table_name: 'scylla_local' }];
    if (statement.includes("table_name = 'format'")) return this.tables.length > 0 ? [{ table_name: 'format' }] : [];
    if (statement.startsWith('SELECT durable_writes')) return [{ durable_writes: this.hasDurableWrites }];
    if (statement.includes('system.config')) return this.commitLog;
    if (statement.includes('system.versions')) return this.versions;
    if (statement.startsWith('CREATE TABLE')) this.tables.push(statement);
    else if (statement.includes('speculative_retry')) return this.#answerOnWaits(statement);
    else if (statement.includes('compression')) return this.#answerOnCompression(statement);
    if (statement.endsWith("AND tablets = {'enabled': false}")) {
      this.hasTablets = 'code' in this.optOut;
      return this.optOut;
    }
    if (!statement.endsWith('IF EXISTS')) return [];
    return this.hasTablets && !this.hasLwtOnTablets
      ? { code: CODES.invalid, message: NO_LWT }
      : [{ '[applied]': false }];
  };

  #answerOnWaits(statement: string): Answer {
    const [, table, wait = ''] = /^ALTER TABLE (\w+) .* '(.*)'$/.exec(statement) ?? [];
    if (table === undefined)
      return Array.from(this.waits, ([table_name, speculative_retry]) => ({ table_name, speculative_retry }));
    if (!('code' in this.altering)) this.waits.set(table, wait);
    return this.altering;
  }

  #answerOnCompression(statement: string): Answer {
    const [, table, map = ''] = /^ALTER TABLE (\w+) WITH compression = ([^"]*)$/.exec(statement) ?? [];
    if (table === undefined)
      return Array.from(this.compressions, ([table_name, compression]) => ({ table_name, compression }));
    const options = JSON.parse(map.replaceAll("'", '"')) as Record<string, string>;
    if (!('code' in this.altering)) this.compressions.set(table, options);
    return this.altering;
  }

  async run(...args: string[]): Promise<CommandResult> {
    using endpoint = await startEndpoint(this.answer);
    const place = ['--cql-contact-points', `127.0.0.1:${endpoint.port}`, '--cql-datacenter', 'dc1'];
    return await runGraveyar([...args, ...place, '--cql-keyspace', 'shop', '--cql-timeout', '60s']);
  }
}

const INIT = ['cql', 'init', '--create-keyspace', '1'];
const CHECKING = [INIT, ['cql', 'check'], ['serve', '--storage', 'cql', '--metrics-port', '0']];

it('init makes a keyspace without tablets, in which only expired nodes skip the repair', async () => {
  const scylla = new Scylla();
  const { code, stdout, stderr } = await scylla.run(...INIT);
  expect(stderr).toBe('');
  expect({ code, last: stdout.split('\n').at(-2) }).toEqual({ code: 0, last: 'servers can use the keyspace shop' });
  expect(scylla.hasTablets).toBe(false);
  for (const table of scylla.tables) expect(table).toContain("speculative_retry = '50ms'");
  for (const name of ['log', 'chunks', 'state']) {
    expect(scylla.tables.find((table) => table.includes(`EXISTS ${name} `))).toContain("'LZ4Compressor'");
  }
  expect(scylla.tables.filter((table) => table.includes('gc'))).toEqual([
    expect.stringMatching(
      / nodes .* WITH gc_grace_seconds = 60 AND speculative_retry = '50ms' AND tombstone_gc = {'mode': 'timeout'}$/,
    ),
  ]);
});

it('init replaces the default wait for a replica in older tables, and warns if it may not', async () => {
  const scylla = new Scylla();
  scylla.waits.set('log', '99.0PERCENTILE').set('state', '99p').set('nodes', 'ALWAYS').set('foreign', '99p');
  scylla.altering = { code: CODES.unauthorized, message: 'no ALTER permission' };
  const { code, stderr } = await scylla.run(...INIT);
  expect(code).toBe(0);
  expect(stderr).toMatch(/no ALTER permission.*default speculative_retry \(log, state\)/s);
  scylla.altering = [];
  expect(await scylla.run(...INIT)).toMatchObject({ code: 0, stderr: '' });
  expect([...scylla.waits.values()]).toEqual(['50ms', '50ms', 'ALWAYS', '99p']);
});

it('init turns off the dictionaries of older tables, and warns of what they keep', async () => {
  const scylla = new Scylla();
  scylla.compressions
    .set('log', { sstable_compression: 'LZ4WithDictsCompressor' })
    .set('chunks', { sstable_compression: 'ZstdWithDictsCompressor', compression_level: '5' })
    .set('state', {})
    .set('foreign', { sstable_compression: 'LZ4WithDictsCompressor' });
  scylla.altering = { code: CODES.unauthorized, message: 'no ALTER permission' };
  const { code, stderr } = await scylla.run(...INIT);
  expect(code).toBe(0);
  expect(stderr).toMatch(/no ALTER permission.*compression dictionaries \(log, chunks\)/s);
  scylla.altering = [];
  expect((await scylla.run(...INIT)).stderr).toMatch(/^(.*copy the store to a new keyspace.*\n){2}$/);
  expect([...scylla.compressions.values()]).toEqual([
    { sstable_compression: 'LZ4Compressor' },
    { sstable_compression: 'ZstdCompressor', compression_level: '5' },
    {},
    { sstable_compression: 'LZ4WithDictsCompressor' },
  ]);
});

it('init takes enforced tablets, and fails if they have no conditional writes', async () => {
  const scylla = new Scylla();
  scylla.optOut = { code: CODES.configuration, message: ENFORCED };
  const { code, stderr } = await scylla.run(...INIT);
  expect(code).toBe(EXIT.failed);
  expect(stderr).toContain('use ScyllaDB 2025.4 or later, or a new keyspace without tablets');
  expect(stderr).toMatch(/tablets_mode_for_new_keyspaces is not "enforced".*another --cql-keyspace/);
  scylla.hasLwtOnTablets = true;
  expect(await scylla.run(...INIT)).toMatchObject({ code: 0 });
});

it('init reports another refusal of the keyspace', async () => {
  const scylla = new Scylla();
  scylla.optOut = { code: CODES.unauthorized, message: 'User ann has no CREATE permission' };
  expect((await scylla.run(...INIT)).stderr).toContain('no CREATE permission');
  expect(scylla.tables).toEqual([]);
});

it.each<[string, Answer, string]>([
  ['is periodic', [{ value: '"periodic"' }], 'set commitlog_sync to batch in scylla.yaml'],
  ['is "group", which means periodic', [{ value: '"group"' }], 'set commitlog_sync to batch in scylla.yaml'],
  ['is hidden', { code: CODES.unauthorized, message: 'no SELECT permission' }, 'GRANT SELECT ON system.config'],
])('refuses a commit log whose mode %s, unless the risk is accepted', async (_, commitLog, advice) => {
  const scylla = new Scylla();
  scylla.commitLog = commitLog;
  for (const command of [INIT, ['serve', '--storage', 'cql', '--metrics-port', '0']]) {
    const { code, stderr } = await scylla.run(...command);
    expect(code).toBe(EXIT.failed);
    expect(stderr).toContain(`${advice}; if you cannot, accept the risk with --cql-accept-unsynced`);
  }
  const { code, stdout } = await scylla.run('cql', 'check', '--cql-accept-unsynced');
  expect(code).toBe(0);
  expect(stdout).toContain('servers can use the keyspace shop, but a power failure');
});

it.each(['2024.2.11', '2025.1.1-0.20250401.0123456789ab', '6.2.3-0.20250119.bff9ddde1283'])(
  'refuses version %s, unless the risk is accepted',
  async (version) => {
    const scylla = new Scylla();
    scylla.versions = [{ version }];
    for (const command of CHECKING) {
      const { code, stderr } = await scylla.run(...command);
      expect([code, stderr]).toEqual([EXIT.failed, expect.stringMatching(/2025\.1\.2.*--cql-accept-old-scylla/)]);
    }
    const { code, stderr } = await scylla.run('cql', 'check', '--cql-accept-old-scylla');
    expect([code, stderr]).toEqual([0, expect.stringContaining(`runs ScyllaDB ${version}`)]);
  },
);

it.each<[string, Answer, string]>([
  ['no number', [{ version: 'development' }], 'names no version number'],
  ['hidden', { code: CODES.unauthorized, message: 'no SELECT permission' }, 'GRANT SELECT ON system.versions'],
  ['in no table', { code: CODES.invalid, message: 'unconfigured table versions' }, 'cannot check that the version'],
])('warns of a version that is %s, and accepts it', async (_, versions, warning) => {
  const scylla = new Scylla();
  scylla.versions = versions;
  const { code, stderr } = await scylla.run(...INIT);
  expect(code).toBe(0);
  expect(stderr).toContain(warning);
});

it.each(['2025.1.2', '2025.1.10-0.20251101', '2026.2.0~rc1'])('does not warn of version %s', async (version) => {
  const scylla = new Scylla();
  scylla.versions = [{ version }];
  expect(await scylla.run(...INIT)).toMatchObject({ code: 0, stderr: '' });
});

it('refuses a keyspace without a commit log', async () => {
  const scylla = new Scylla();
  scylla.hasDurableWrites = false;
  for (const command of [...CHECKING, ['cql', 'check', '--cql-accept-unsynced']]) {
    const { code, stderr } = await scylla.run(...command);
    expect([code, stderr]).toEqual([EXIT.failed, expect.stringContaining('KEYSPACE shop WITH durable_writes = true')]);
  }
});

it('repeats a statement that hit a rate limit, but no other error of configuration', async () => {
  const messages = [THROTTLED, THROTTLED];
  const { answer } = new Scylla();
  using endpoint = await startEndpoint((statement) => {
    const message = statement.includes('FROM control') ? messages.shift() : undefined;
    return message === undefined ? answer(statement) : { code: CODES.configuration, message };
  });
  const { port } = endpoint;
  const place = { contactPoints: [`127.0.0.1:${port}`], port, datacenter: 'dc1', keyspace: 'shop' };
  const session = await CqlConnection.connect({ ...place, consistency: 'quorum', timeoutMillis: 60_000 });
  try {
    const { control } = databaseTables(session, 'main');
    const ask = askWithin({ clock: systemClock, random: () => 0 }, new AbortController().signal, 60_000);
    expect(await ask(() => control.read())).toBeNull();
    expect(messages).toEqual([]);
    messages.push('Cannot use an unknown option');
    await expect(ask(() => control.read())).rejects.toMatchObject({ code: 'STORAGE_IO' });
  } finally {
    await session.close();
  }
});
