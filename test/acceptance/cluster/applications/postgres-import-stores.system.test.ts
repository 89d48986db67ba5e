// The manual's queries for other event stores, on a real PostgreSQL. Emmett writes its own tables.
// The other tables follow the published schemas, and have the rows that a simple query gets wrong.
import { execFile } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';
import type { Event, EventStore } from '@event-driven-io/emmett';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { emmettEventStore } from '../../../../src/client/emmett/index.ts';
import { StreamTombstonedError } from '../../../../src/client/index.ts';
import type { GraveyarClient, RecordedEvent } from '../../../../src/client/index.ts';
import { eventId } from '../../../support/events.ts';
import type { GrpcService } from '../../../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { poolOf, startPostgres } from '../../../support/processes/postgres.ts';
import { cleanEnvironment, MAIN } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { npmProgram } from '../../../tooling/npm-programs.ts';

const PAGE = readFileSync(new URL('../../../../docs/operating/copying.md', import.meta.url), 'utf8');

const directory = await temporaryDirectory();
chmodSync(directory.path, 0o755);
const postgres = await startPostgres(directory.path);
const pool = poolOf(postgres.address, 1);
afterAll(() => pool.end().then(postgres.end).then(directory.remove));

/** Returns the commands of the section whose heading begins with the name. */
function commandsFor(name: string): string {
  const section = PAGE.split(/^### /m).find((one) => one.startsWith(name)) ?? '';
  return /```sh\n([^`]*)```/.exec(section)?.[1] ?? expect.fail(`the manual has no commands for ${name}`);
}

/** Resolves with the output, also if the last command fails. */
async function shell(commands: string, { address }: GrpcService): Promise<string> {
  const [PGHOST = '', PGPORT = ''] = postgres.address.split(':');
  const env = cleanEnvironment({ PGHOST, PGPORT, PGUSER: 'postgres', PGTZ: 'Asia/Kolkata', GRAVEYAR_ADDRESS: address });
  const script = `graveyar() { "${process.execPath}" "${MAIN}" "$@"; }\n${commands.trim()} || echo "failed with $?"`;
  const { stdout, stderr } = await promisify(execFile)('bash', ['-ec', script], { cwd: directory.path, env });
  expect(stderr).not.toContain('ERROR');
  return stdout;
}

/** Fills the tables, and runs the manual's commands, which must end with a verification. */
async function moved(name: string, tables: string): Promise<GraveyarClient> {
  await pool.query(tables);
  const target = await serviceOfTest();
  expect(await shell(commandsFor(name), target)).toMatch(/found no difference\n$/);
  return target.client();
}

/** Describes each event by its place, day and data, followed by the details. */
const eventsOf = (client: GraveyarClient, details: (event: RecordedEvent) => unknown[]): Promise<unknown[][]> =>
  Array.fromAsync(client.readAll(), (event) => [
    `${event.revision}@${event.streamId} ${event.type} ${event.created.toISOString().slice(0, 13)}`,
    Buffer.from(event.data).toString('latin1'),
    ...details(event),
  ]);
const metadataOf = ({ metadata }: RecordedEvent): unknown => JSON.parse(Buffer.from(metadata).toString() || 'null');

it('moves Emmett in two steps, and finds what was deleted or corrected between them', async () => {
  const library = createRequire(import.meta.url)(await npmProgram('@event-driven-io/emmett-postgresql')) as {
    getPostgreSQLEventStore: (url: string) => EventStore & { close: () => Promise<void> };
  };
  const source = library.getPostgreSQLEventStore(`postgres://postgres@${postgres.address}/postgres`);
  onTestFinished(() => source.close());
  const copied = { type: 'Copied', data: {}, metadata: { messageId: eventId(1) } };
  const command = { type: 'Ship', data: {}, kind: 'Command' } as unknown as typeof copied;
  await source.appendToStream('cart-1', [{ ...copied, type: 'Opened', data: { text: 'a\n"😀 \\' } }, command]);
  for (const stream of ['cart-2', 'gone-1', 'masked-1'])
    await source.appendToStream(stream, [{ type: 'Opened', data: { name: 'Ann' }, metadata: { messageId: 'text' } }]);
  const target = await serviceOfTest();
  const client = target.client();
  const commands = commandsFor('Emmett');
  expect(await shell(commands, target)).toMatch(/5 events equal\nfound no difference\n$/);

  await source.appendToStream('cart-1', [copied]);
  await source.appendToStream('cart-2', [{ type: 'Closed', data: {} }]);
  await pool.query(`update emt_messages set is_archived = true where stream_id = 'gone-1';
    update emt_messages set message_data = '{}' where stream_id = 'masked-1'`);
  const [query, ...steps] = commands.trim().split(/\n(?=psql)/);
  const remaining = query?.replace('where not is_archived', '$& and global_position > 5');
  expect(await shell(`${remaining}\n${steps[0]}`, target)).toMatch(/^imported 2 events in [^,]*\n$/);
  const verify = (): Promise<string> => shell(`${query}\n${steps[1]}`, target);
  expect(await verify()).toMatch(
    /"masked-1", revision 0: "data" differs\nstream "gone-1": the file lacks[^]*failed with 1\n$/,
  );
  await client.deleteStream('gone-1');
  await client.eraseEvents('masked-1', 'all', { reason: 'masked in the source' });
  expect(await verify()).toMatch(/5 events equal\n {2}1 event erased, and not compared\nfound no difference\n$/);

  const read = async (store: EventStore, stream: string): Promise<unknown> => {
    const found: { currentStreamVersion: unknown; events: Event[] } = await store.readStream(stream);
    return [found.currentStreamVersion, found.events.map(({ type, data }) => [type, data])];
  };
  for (const stream of ['cart-1', 'cart-2'])
    expect(await read(emmettEventStore(client), stream)).toEqual(await read(source, stream));
  const [first, second] = await client.readStream('cart-1').toArray();
  expect([first?.id, first?.tags, second?.tags]).toEqual([eventId(1), [], ['command']]);
}, 300_000);

it('moves Marten with binary, skipped, compacted and archived events, and tenants', async () => {
  const client = await moved(
    'Marten',
    String.raw`
    create table mt_streams (id varchar, tenant_id varchar, created timestamptz, is_archived boolean);
    insert into mt_streams values ('a', '*DEFAULT*', '2020-01-01Z', false), ('b', '*DEFAULT*', '2020-01-02Z', false),
      ('b', 'acme', '2020-01-04Z', false), ('old', 'acme', '2020-01-05Z', true);
    create table mt_events (seq_id bigint, stream_id varchar, version bigint, type varchar, timestamp timestamptz,
      bdata bytea, is_skipped boolean default false, tenant_id varchar default '*DEFAULT*', mt_dotnet_type varchar default 'T',
      is_archived boolean default false, id uuid default gen_random_uuid(), data jsonb default '{"n": 9007199254740993}');
    insert into mt_events values (11, 'b', 1, 'binary', '2020-01-02Z', '\x00ff'), (15, 'mt_tombstone', 1, 'tombstone', now(), null);
    insert into mt_events values (12, 'b', 2, 'mistake', '2020-01-03Z', null, true);
    insert into mt_events values
      (10, 'a', 10, 'compacted', now(), null, false, '*DEFAULT*', 'JasperFx.Events.Compacted', false),
      (13, 'b', 1, 'begun', '2020-01-04Z', null, false, 'acme', 'T', false),
      (14, 'old', 1, 'begun', '2020-01-05Z', null, false, 'acme', 'T', true)`,
  );
  const json = ['{"n": 9007199254740993}', 'application/json'];
  const skipped = (is_skipped: boolean): unknown => expect.objectContaining({ is_skipped });
  expect(await eventsOf(client, (event) => [event.contentType, metadataOf(event)])).toEqual([
    ['9@a compacted 2020-01-01T00', ...json, skipped(false)],
    ['0@b binary 2020-01-02T00', '\0ÿ', 'application/octet-stream', skipped(false)],
    ['1@b mistake 2020-01-03T00', ...json, skipped(true)],
    ['0@acme:b begun 2020-01-04T00', ...json, { is_skipped: false, tenant_id: 'acme', mt_dotnet_type: 'T' }],
  ]);
  const { rows } = await pool.query('select id from mt_events where seq_id < 14 order by seq_id');
  expect(await Array.fromAsync(client.readAll(), ({ id }) => ({ id }))).toEqual(rows);
  await expect(client.append('acme:old', [{ type: 't' }])).rejects.toThrow(StreamTombstonedError);

  await pool.query('alter table mt_events drop bdata, drop is_skipped');
  expect(await shell(commandsFor('Marten'), await serviceOfTest())).toMatch(/4 events equal\nfound no difference\n$/);
});

it('moves Axon, although row numbers and clocks contradict the order of a stream', async () => {
  const client = await moved(
    'Axon',
    `
    create table domain_event_entry as select n::bigint as global_index, gen_random_uuid()::varchar as event_identifier,
      stream as aggregate_identifier, version::bigint as sequence_number, type, 'x.Event' as payload_type, payload_revision,
      '2020-01-0' || day || ':00.123456789Z' as time_stamp, lo_from_bytea(0, ('{"n":' || n || '}')::bytea) as payload,
      lo_from_bytea(0, '{"traceId":"t"}') as meta_data
    from (values (51, 'a', 0, '1T00:00', 'Cart', null), (1, 'a', 1, '4T00:00', 'Cart', '2'), (52, 'a', 2, '3T23:30', 'Cart', null),
      (2, 'b', 0, '2T00:00', null, null))
      e (n, stream, version, day, type, payload_revision)`,
  );
  const metadata = { traceId: 't' };
  expect(await eventsOf(client, (event) => [event.tags, metadataOf(event)])).toEqual([
    ['0@a x.Event 2020-01-01T00', '{"n":51}', ['aggregate:Cart'], metadata],
    ['0@b x.Event 2020-01-02T00', '{"n":2}', [], metadata],
    ['1@a x.Event 2020-01-04T00', '{"n":1}', ['aggregate:Cart', 'schema:2'], metadata],
    ['2@a x.Event 2020-01-04T00', '{"n":52}', ['aggregate:Cart'], metadata],
  ]);
});

it('moves Message DB, whose times have no zone, and whose data may be NULL', async () => {
  const client = await moved(
    'Message DB',
    `
    create schema message_store;
    create table message_store.messages (global_position bigint, stream_name text, position bigint, type text,
      time timestamp, data jsonb, metadata jsonb, id uuid);
    insert into message_store.messages values (2, 'a-1', 1, 'Closed', '2020-01-02', null, null, '${eventId(2)}'),
      (1, 'a-1', 0, 'Opened', '2020-01-01', '{"n": 1}', '{"m": 1}', '${eventId(1)}')`,
  );
  expect(await eventsOf(client, (event) => [event.id, metadataOf(event)])).toEqual([
    ['0@a-1 Opened 2020-01-01T00', '{"n": 1}', eventId(1), { m: 1 }],
    ['1@a-1 Closed 2020-01-02T00', '', eventId(2), null],
  ]);
});

it('moves Pekko, and keeps the sequence numbers of deleted events', async () => {
  const client = await moved(
    'Pekko',
    String.raw`
    create table event_journal (ordering bigint, persistence_id varchar, sequence_number bigint, deleted boolean,
      event_ser_manifest varchar, write_timestamp bigint default 1577836800000, event_payload bytea default '\x00ff',
      event_ser_id integer default 33);
    insert into event_journal values (4, 'Cart|a', 7, false, ''), (1, 'Cart|a', 5, true, 'Old'), (2, 'Cart|b', 3, true, 'Old'),
      (3, 'Cart|a', 6, false, 'Added');
    create table event_tag as select 3::bigint as event_id, 'carts' as tag`,
  );
  expect(await eventsOf(client, (event) => [event.tags, metadataOf(event)])).toEqual([
    ['5@Cart|a Added 2020-01-01T00', '\0ÿ', ['carts'], { serializer: 33 }],
    ['6@Cart|a event 2020-01-01T00', '\0ÿ', [], { serializer: 33 }],
  ]);
  expect(await client.append('Cart|b', [{ type: 't' }])).toMatchObject({ firstRevision: 3 });
});
