// A read model in SQLite leaves no erased text in any of its files.
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sqliteDatabase } from '../../../src/client/index.ts';
import type { ReadModelDatabase } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { filesWith } from '../../support/files-with.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const WHY = { reason: 'request' };
const ONCE = { untilCaughtUp: true };

async function guests(journal = 'wal') {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const connect = (): DatabaseSync => {
    const connection = new DatabaseSync(`${path}/guests.db`);
    onTestFinished(() => connection.close());
    connection.exec(`pragma journal_mode = ${journal}; pragma synchronous = off`);
    return connection;
  };
  const warnings: string[] = [];
  const client = (await serviceOfTest()).client({ onWarning: (message) => warnings.push(message) });
  const db = connect();
  const model = (options: { version?: number; database?: ReadModelDatabase<DatabaseSync> } = {}, follows = true) =>
    client.typed<{ type: 'came'; data: { name: string } }>().readModel<DatabaseSync>({
      name: 'guests',
      version: 1,
      database: sqliteDatabase(db),
      ...options,
      reset: (tx) => tx.exec('drop table if exists guests; create table guests (stream text, name text)'),
      handle: ({ streamId, data }, tx) =>
        data && tx.prepare('insert into guests values (?, ?)').run(streamId, data.name),
      ...(follows && {
        handleRemoval: ({ streamId }, tx) => tx.prepare('delete from guests where stream = ?').run(streamId),
      }),
    });
  await client.append('ann', [{ type: 'came', data: { name: 'Ann Smith' } }]);
  await client.append('ben', [{ type: 'came', data: { name: 'Ben Jones' } }]);
  await model().run(ONCE);
  // This leaves a copy in a free page, as earlier releases did.
  db.exec('create table "odd "" name" (a); pragma secure_delete = off');
  db.exec('create table old as select * from guests; drop table old');
  const copies = (): Promise<readonly string[]> => filesWith(path, ['Ann Smith']);
  expect(await copies()).not.toEqual([]);
  return { client, db, connect, model, copies, warnings, path };
}

it.each(['wal', 'delete', 'persist'])('clears its files, and keeps row ids and schema: %s', async (journal) => {
  const { client, db, model, copies, warnings } = await guests(journal);
  const schema = (): unknown => db.prepare('select sql from sqlite_schema order by name').all();
  const before = schema();
  await client.eraseStream('ann', { ...WHY, tombstone: journal === 'delete' });
  await model().run(ONCE);
  expect([await copies(), warnings, schema()]).toEqual([[], [], before]);
  expect(db.prepare('select rowid, name from guests').all()).toEqual([{ rowid: 2, name: 'Ben Jones' }]);
  expect(await sqliteDatabase(db).purgeErased?.()).toBe(false);
});

it.each(['fts4', 'fts5'])('clears the words of deleted rows from a full-text index: %s', async (kind) => {
  const { client, db, model, path, warnings } = await guests();
  db.exec(`create virtual table "all words" using ${kind}(text)`);
  db.exec(`insert into "all words" values ('zebedee'), ('ben'); delete from "all words" where rowid = 1; vacuum`);
  await client.eraseStream('ann', WHY);
  await model().run(ONCE);
  expect([await filesWith(path, ['zebedee']), warnings]).toEqual([[], []]);
  expect(db.prepare(`select rowid as id from "all words" where text match 'ben'`).all()).toEqual([{ id: 2 }]);
});

it.each([
  ['', false, false],
  [', content = notes', false, true],
  [', content = notes', true, false],
  [", content = '', contentless_delete = 1", false, false],
])('clears most of a grown FTS5 table, or warns: (text%s), secure-delete %s', async (options, isSecure, warns) => {
  const { client, db, model, path, warnings } = await guests();
  db.exec(`create table notes (text); create virtual table words using fts5(text${options})`);
  if (isSecure) db.exec("insert into words (words, rank) values ('secure-delete', 1)");
  for (let round = 0; round < 75; round++) {
    const rows = Array.from({ length: 40 }, (_, n) => `('w${round * 40 + n}${round < 50 ? 'secret' : 'public'}')`);
    db.exec(`insert into notes values ${rows.join()}; insert into words values ${rows.join()}`);
  }
  db.exec('delete from words where rowid <= 2000; delete from notes where rowid <= 2000');
  // FTS5 has left a last row id that is no safe integer, at which `run` throws on Node 26.
  db.exec('insert into notes values (null)');
  await client.eraseStream('ann', WHY);
  await model().run(ONCE);
  if (warns) expect(warnings).toEqual([expect.stringMatching(/"words".*secure-delete/)]);
  else expect([await filesWith(path, ['secret']), warnings]).toEqual([[], []]);
  expect(db.prepare("select rowid as id from words where words match 'w2999public'").all()).toEqual([{ id: 3000 }]);
});

it.each([
  ['words using fts5(text, -- only the public ones\n content = notes)', false],
  ["words using fts5(text, /* it's empty */ content = '')", false],
  ['words using fts5(text, tokenize = "unicode61 tokenchars \'--\'", content = notes)', false],
  ['words using /* the newer one */ "fts5"(text)', true],
  ['words using fts5(text /* , content = notes, contentless_delete = 1 */)', true],
  ['words using fts5(text, "a, content = b")', true],
])('reads the options of a full-text table as SQLite does: %s', async (definition, hasContent) => {
  const { client, db, model, warnings } = await guests();
  db.exec(`create table notes (text); insert into notes values ('private'); create virtual table ${definition}`);
  if (!hasContent) db.exec("insert into words (words, rank) values ('secure-delete', 1)");
  const exec = vi.spyOn(db, 'exec');
  await client.eraseStream('ann', WHY);
  await model().run(ONCE);
  expect(warnings).toEqual([]);
  expect(exec).toHaveBeenCalledWith(expect.stringContaining(hasContent ? "('rebuild')" : "('optimize')"));
  expect(db.prepare("select rowid from words('private')").all()).toEqual([]);
});

it('takes no other virtual table for a full-text index', async () => {
  const { client, db, model, warnings } = await guests();
  db.exec('create virtual table places using rtree(id, /* not using fts5 */ west, east)');
  await client.eraseStream('ann', WHY);
  await model().run(ONCE);
  expect(warnings).toEqual([]);
});

it('names the temporary directory if a vacuum finds none', async () => {
  const { client, db, model, warnings } = await guests();
  const exec = db.exec.bind(db);
  db.exec = (sql) => {
    // This is SQLITE_IOERR_GETTEMPPATH.
    if (sql.endsWith('vacuum')) throw Object.assign(new Error('disk I/O error'), { errcode: 6410 });
    exec(sql);
  };
  await client.eraseStream('ann', WHY);
  await model().run(ONCE);
  expect(warnings).toEqual([expect.stringContaining('SQLITE_TMPDIR')]);
});

it('makes up for a purge that a crash has prevented', async () => {
  const { client, db, connect, model, copies } = await guests();
  await client.eraseEvents('ann', [0], WHY);
  await model({ database: { ...sqliteDatabase(db), purgeErased: undefined } }).run(ONCE);
  expect(await copies()).not.toEqual([]);
  await model({ database: sqliteDatabase(connect()) }).run(ONCE);
  expect(await copies()).toEqual([]);
});

it('warns and goes on while a reader holds the log, and clears its files afterwards', async () => {
  const { client, db, connect, model, copies, warnings } = await guests();
  // Waiting in SQLite would outlast the test.
  db.exec('pragma busy_timeout = 200000');
  const reader = connect();
  reader.exec('begin; select * from guests');
  const stop = new AbortController();
  const running = model().run({ signal: stop.signal });
  await client.eraseEvents('ann', [0], WHY);
  await eventually('a warning', () => /erased data may remain.*write-ahead log/.test(warnings.join()));
  await model().until((await client.append('cy', [{ type: 'came', data: { name: 'Cy' } }])).lastPosition);
  reader.exec('commit');
  await eventually('clean files', async () => (await copies()).length === 0, 120_000);
  stop.abort();
  await running;
  expect(db.prepare('pragma busy_timeout').get()).toEqual({ timeout: 200_000 });
}, 180_000);

it('warns of a reader that holds up its commits without a write-ahead log', async () => {
  const { client, connect, model, copies, warnings } = await guests('delete');
  const stop = new AbortController();
  const running = model().run({ signal: stop.signal });
  await model().until((await client.append('cy', [{ type: 'came', data: { name: 'Cy' } }])).lastPosition);
  const reader = connect();
  reader.exec('begin; select * from guests');
  await client.eraseEvents('ann', [0], WHY);
  await eventually(
    'a warning',
    () => warnings.join().includes('another connection holds a read transaction open'),
    40_000,
  );
  reader.exec('commit');
  await eventually('clean files', async () => (await copies()).length === 0, 120_000);
  stop.abort();
  await running;
}, 180_000);

it.each([1, 2])('clears its files without handleRemoval, when it is rebuilt as version %i', async (version) => {
  const { client, model, copies } = await guests();
  await client.eraseEvents('ann', [0], WHY);
  if (version === 1) await model({}, false).rebuild();
  await model({ version }, false).run(ONCE);
  expect(await copies()).toEqual([]);
});
