// A read model that records a bad event and goes on. See ../read-models.md, "Skip bad events".
import { DatabaseSync } from 'node:sqlite';
import { GraveyarClient, sqliteDatabase } from 'graveyar-client';

const warnings: string[] = []; // each skipped event also causes a warning
using client = new GraveyarClient('127.0.0.1:4000', { onWarning: (message) => warnings.push(message) });
const tills = client.typed<{ type: 'sold'; data: { cents: number } }>();
const db = new DatabaseSync(':memory:');
const sales = tills.readModel({
  name: 'sales',
  version: 1,
  database: sqliteDatabase(db),
  filter: { kind: 'stream-prefix', prefix: 'till-' },
  reset(tx) {
    tx.exec('drop table if exists sales; create table sales (cents integer check (cents > 0))');
    tx.exec('drop table if exists skipped; create table skipped (position integer, error text)');
  },
  handle({ type, data }, tx) {
    if (type === 'sold') tx.prepare('insert into sales values (?)').run(data.cents);
  },
  skip: ({ event, error }, tx) => tx.prepare('insert into skipped values (?, ?)').run(event.position, error.message),
  skipsInARowMax: 10,
});

for (const cents of [5, -1, 7]) await tills.append('till-1', [{ type: 'sold', data: { cents } }]);
await sales.run({ untilCaughtUp: true });
console.log(db.prepare('select sum(cents) as sum from sales').get()?.sum); // prints: 12
console.log(db.prepare('select error from skipped').get()?.error); // prints: CHECK constraint failed: cents > 0
console.log((await sales.lag()).skipped); // prints: 1
