// RocksDB's diagnostic logs are bounded in number and size.
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { INFO_LOG_BYTES_MAX, isInfoLog, keepInfoLogsTrimmed } from '../../../src/storage/rocks/info-log.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { eventually } from '../../support/eventually.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('openings leave the newest logs only', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  for (let n = 0; n < 6; n += 1) await (await RocksKeyValue.open(path)).close();
  expect((await readdir(path)).filter(isInfoLog)).toHaveLength(4);
});

it('a log that has grown too large is emptied, again and again', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const [large, small] = [join(path, 'LOG.old.1'), join(path, 'LOG')];
  await writeFile(small, randomBytes(INFO_LOG_BYTES_MAX - 65_536));
  const clock = new ManualClock();
  onTestFinished(keepInfoLogsTrimmed(path, clock));
  for (let round = 0; round < 2; round += 1) {
    await writeFile(large, randomBytes(INFO_LOG_BYTES_MAX + 1));
    clock.advance(600_000);
    await eventually('the log is empty', async () => (await stat(large)).size === 0);
  }
  expect((await stat(small)).size).toBe(INFO_LOG_BYTES_MAX - 65_536);
});

it('a renewal fails if an old log stays, because that may name an erased key', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const keyValue = await RocksKeyValue.open(path);
  onTestFinished(() => keyValue.close());
  await mkdir(join(path, 'LOG.old.1'));
  await expect(keyValue.renew({ gte: Uint8Array.of(1), lt: Uint8Array.of(2) })).rejects.toThrow('LOG.old.1');
});
