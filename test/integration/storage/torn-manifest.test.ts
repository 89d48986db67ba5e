// The power fails while RocksDB appends the edit of a flush to its manifest.
import { cpSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { nth } from '../../support/nth.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(() => directory.remove());

// An edit names the first and the last key of its table, so this one spans several blocks.
const KEY = Buffer.alloc(40_000, 1);
const [flushed, before] = [`${directory.path}/flushed`, `${directory.path}/before`];
const database = await RocksKeyValue.open(flushed);
await database.write((batch) => batch.put(KEY, Buffer.from('value')));
cpSync(flushed, before, { recursive: true });
await database.close();
const manifest = readFileSync(`${flushed}/CURRENT`, 'utf8').trim();
const synced = readFileSync(`${before}/${manifest}`).length;

function withManifest(name: string, change: (bytes: Buffer) => Buffer): string {
  const path = `${directory.path}/${name}`;
  cpSync(before, path, { recursive: true });
  writeFileSync(`${path}/${manifest}`, change(readFileSync(`${flushed}/${manifest}`)));
  return path;
}

it.each<[string, (bytes: Buffer) => Buffer]>([
  ['its first sector', (bytes) => bytes.fill(0, synced, 512)],
  ['a sector in the middle', (bytes) => bytes.fill(0, 1024, 1536)],
  ['the sector that begins a block', (bytes) => bytes.fill(0, 32_768, 33_280)],
  ['its last sector', (bytes) => bytes.fill(0, bytes.length - (bytes.length % 512))],
])('a start mends an edit that has lost %s, and a tool says so', async (name, tear) => {
  const path = withManifest(name, tear);
  await expect(RocksKeyValue.open(path, { readOnly: true })).rejects.toThrow('start the server on this data directory');
  const mended = await RocksKeyValue.open(path);
  expect(await mended.getMany([KEY]).finally(() => mended.close())).toEqual([Buffer.from('value')]);
});

it('an edit is damaged, not torn, if a bit is flipped, or if its flush has deleted the log', async () => {
  const flipped = withManifest('flipped', (bytes) => bytes.fill(3, 1024, 1025));
  const deleted = withManifest('deleted', (bytes) => bytes.fill(0, 1024, 1536));
  const logIn = (path: string): string =>
    nth(
      readdirSync(path).filter((name) => name.endsWith('.log')),
      0,
    );
  renameSync(`${deleted}/${logIn(deleted)}`, `${deleted}/${logIn(flushed)}`);
  for (const path of [flipped, deleted]) {
    const bytes = readFileSync(`${path}/${manifest}`);
    await expect(RocksKeyValue.open(path)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    expect(readFileSync(`${path}/${manifest}`).equals(bytes)).toBe(true);
  }
});
