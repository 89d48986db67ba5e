// Each kind of file in a member's directory is damaged, and no other member comes to harm. This
// takes a minute, because a real member must start and heal for each kind.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

/** The member needs these, and they have checksums. */
const NEEDED = {
  'identity.json': /^identity\.json$/,
  'log segments': /^log\/\d+\.segment$/,
  tables: /^state\/\d+\.sst$/,
  'blob files': /^state\/\d+\.blob$/,
  MANIFEST: /^state\/MANIFEST-\d+$/,
  CURRENT: /^state\/CURRENT$/,
};
/** A member serves without these. The test makes those that exist only at times. */
const EXPENDABLE_NAMES = [
  ...['peers.json', 'configuration.json', 'clock', 'lock', 'reserve', 'rejoin.json', 'reset-admin.json'],
  ...['identity.json.new', 'peers.json.new', 'configuration.json.new', 'clock.new', 'creating', 'incomplete'],
  ...['copy.json', 'fork.json', 'discarded/identity.json'],
];
const EXPENDABLE =
  /^(bundles\/|discarded\/|log\/.*\.preparing$|state\/(\d+\.log|LOG.*|LOCK|IDENTITY|SESSION_ID|OPTIONS-\d+)$)/;
const isExpendable = (name: string): boolean => EXPENDABLE_NAMES.includes(name) || EXPENDABLE.test(name);
const isKnown = (name: string): boolean => isExpendable(name) || Object.values(NEEDED).some((kind) => kind.test(name));

const DAMAGES: Record<string, (bytes: Buffer) => Buffer> = {
  'flipped bits': (bytes) => {
    const step = Math.min(512, Math.ceil(bytes.length / 2));
    return Buffer.from(bytes.map((byte, at) => (at % step === step - 1 ? byte ^ 1 : byte)));
  },
  'half of the file': (bytes) => bytes.subarray(0, bytes.length / 2),
};

const directory = await temporaryDirectory();
const flags = ['--heal', 'rejoin', '--segment-size', '1MiB', '--log-size', '1MiB'];
const cluster = await startCluster(directory.path, 3, { flags });
const client = cluster.client();
const [victim, healthy] = [nth(cluster.nodes, 0), cluster.nodes.slice(1)];
const acknowledged: number[] = [];
afterAll(async () => {
  await cluster.stop();
  await directory.remove();
});

function filesOfVictim(): string[] {
  const entries = readdirSync(victim.dataDirectory, { recursive: true, withFileTypes: true });
  return entries
    .filter((one) => one.isFile())
    .map((one) => relative(victim.dataDirectory, join(one.parentPath, one.name)));
}

async function append(bytes = 100): Promise<void> {
  acknowledged.push((await client.append('order-1', [{ type: 'noted', data: Buffer.alloc(bytes, 1) }])).lastPosition);
}

/** A read may be the first to meet the damage. It may then fail, but never give a wrong answer. */
async function untilAllServe(): Promise<void> {
  const isWhole = async (): Promise<boolean> => {
    const alone = cluster.client({ discover: false, deadlineMillis: 1000 }, [victim]);
    const read = alone.readStream('order-1', { consistency: 'linearizable' });
    const events = await read.toArray().catch(() => null);
    if (events !== null) answers.push(events.map(({ position }) => position));
    return events !== null;
  };
  const answers: number[][] = [];
  await expect.poll(isWhole, { timeout: 60_000 }).toBe(true);
  expect(answers).toEqual([acknowledged]);
  await cluster.leader((all) => all.length === 3 && all.every((one) => one.healthy === true && one.role !== 'learner'));
}

/** Stops the victim, damages its files of a kind, and resolves with their former content. */
async function damage(
  isOfKind: (name: string) => boolean,
  how: (bytes: Buffer) => Buffer,
): Promise<[string, Buffer][]> {
  await append();
  await untilAllServe();
  await victim.kill();
  const names = filesOfVictim();
  expect(names.filter((name) => !isKnown(name))).toEqual([]);
  const missing = EXPENDABLE_NAMES.filter((name) => !names.includes(name));
  const paths = [...names, ...missing].filter(isOfKind).map((name) => join(victim.dataDirectory, name));
  expect(paths).not.toEqual([]);
  return paths.map((path) => {
    const bytes = existsSync(path) ? readFileSync(path) : Buffer.from('{"position":12345}');
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, how(bytes));
    return [path, bytes];
  });
}

async function expectNoHarm(): Promise<void> {
  await append();
  await untilAllServe();
  for (const { process } of healthy) expect(process?.log.filter(({ level }) => level === 'error')).toEqual([]);
}

it('knows each file that the description of the formats names', () => {
  const format = readFileSync(join(ROOT, 'src/storage/FORMAT.md'), 'utf8');
  const table = nth(format.split('## Data directory'), 1).split('`identity.json` is a JSON')[0] ?? '';
  const names = Array.from(table.matchAll(/^\| `(.+?)`/gm), (match) => nth(match, 1));
  expect(names.filter((name) => !isKnown(name))).toEqual(['log/', 'state/']);
});

it('begins with tables and blob files', async () => {
  await append(3 * 2 ** 20);
  await expect.poll(filesOfVictim).toContainEqual(expect.stringMatching(NEEDED['blob files']));
});

describe.each(Object.entries(DAMAGES))('with %s', { timeout: 180_000 }, (_, how) => {
  it('in all expendable files, the member serves', async () => {
    await damage(isExpendable, how);
    await victim.start();
    await expectNoHarm();
    expect(victim.process?.log.filter(({ level }) => level === 'error')).toEqual([]);
  });

  it.each(Object.entries(NEEDED))('in its %s, the member says so, and is healed', async (name, kind) => {
    const before = await damage((file) => kind.test(file), how);
    if (name === 'identity.json') {
      await expect(victim.start()).rejects.toThrow('"code":4');
      for (const [path, bytes] of before) writeFileSync(path, bytes);
    }
    await victim.start();
    await expectNoHarm();
    const wasQuarantined = victim.process?.log.some(({ message }) => message.includes('is quarantined'));
    // A MANIFEST that has lost its end names an earlier state, which the log may complete.
    if (name !== 'MANIFEST') expect(wasQuarantined).toBe(name !== 'identity.json');
  });
});
