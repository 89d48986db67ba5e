// A keyspace as the source of a backup.
import { expect, it } from 'vitest';
import type { Ask } from '../../../src/storage/cql/until-answered.ts';
import { joinGroup } from '../../../src/storage/record/group.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { createBackup } from '../../../src/backup/create-backup.ts';
import { openArchive, openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { openCqlSource } from '../../../src/tools/copy/cql-source.ts';
import { openCqlTarget } from '../../../src/tools/copy/cql-target.ts';
import { recordsOf } from '../../../src/tools/copy/stored-items.ts';
import { History, SHOP, storedIn } from '../../support/backup/histories.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it('continues an archive from a keyspace, byte for byte', async () => {
  const [clock, tables, target] = [new ManualClock(), memoryTables(), memoryTarget(new Map())];
  const ask: Ask = (once) => once();
  const history = new History().append('a', 'b');
  await appendRecords(await openOrCreateArchive(target, SHOP, null), history.source());
  const keyspace = await openCqlTarget(
    tables,
    { ask, retries: { clock, random: () => 0 } },
    { replica: '', kept: SHOP },
  );
  await keyspace.add(joinGroup(history.append('b', 'c').delete('a').items));
  await keyspace.flush();
  await keyspace.complete();
  const source = { ...recordsOf(await openCqlSource(tables, ask)), identity: SHOP };
  const options = { key: null, clock, bytesPerSecond: null, onProgress: () => undefined };
  expect(await createBackup(() => Promise.resolve(source), target, options)).toMatchObject({ events: 5, added: 3 });
  const stored = await storedIn(await openArchive(target, { lineage: null, key: null }));
  expect(Buffer.from(joinGroup(stored).bytes)).toEqual(Buffer.from(joinGroup(history.items).bytes));
});
