// A link leads to the same event in a copy of the store, although the revisions change.
import { KurrentDBClient } from '@kurrent/kurrentdb-client';
import { expect, it, onTestFinished } from 'vitest';
import { importInto } from '../../../support/client/import-into.ts';
import type { GrpcService } from '../../../support/grpc/grpc-service.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const events = (...types: string[]) => types.map((type) => ({ type }));
const links = (...targets: string[]) => targets.map((data) => ({ type: '$>', data }));

async function graveyar({ address }: GrpcService, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runInProcess([...args, '--address', address]);
  expect(code, stderr).toBe(0);
  return stdout;
}

/**
 * The types of the events to which the stream `list` leads, with a dash for none. A malformed
 * link is read as an event of its own.
 */
async function linked({ address }: GrpcService): Promise<string> {
  const client = KurrentDBClient.connectionString(`kurrentdb://${address}?tls=false`);
  const read = client.readStream('list', { resolveLinkTos: true });
  return (await Array.fromAsync(read, ({ event }) => event?.type ?? '-').finally(() => client.dispose())).join('');
}

async function truncated(): Promise<GrpcService> {
  const source = await compatibleService();
  const client = source.client();
  await client.append('s', events('a', 'b'));
  for (const name of ['deleted', 'closed', 'whole']) await client.append(name, events('w'));
  await client.append('list', links('0@s', '3@s', '0@deleted', '0@closed', '0@whole', 'malformed', '0@\0'));
  await client.append('s', events('c', 'd'));
  await client.append('list', links('1@s', '2@s', '4@s'));
  await client.append('s', events('e'));
  await client.setStreamMetadata('s', { truncateBefore: 2 });
  await client.deleteStream('deleted');
  await client.deleteStream('closed', { tombstone: true });
  expect(await linked(source)).toBe('-d--w$>--ce');
  return source;
}

it.each(['a file', 'the store'])('keeps links in a repeated import from %s', async (kind) => {
  const [source, target] = [await truncated(), await compatibleService()];
  for (const flags of [['--dry-run'], [], []]) {
    if (kind === 'the store')
      await graveyar(target, 'import', '--from', `kurrentdb://${source.address}?tls=false`, ...flags);
    else expect(await importInto(target, await graveyar(source, 'export', '-'), ...flags)).toMatchObject({ code: 0 });
  }
  // A graveyar_db as the source does not tell the revision of a deleted stream, as the report says.
  if (kind === 'a file') await target.client().append('deleted', events('x'));
  expect(await linked(target)).toBe(await linked(source));
});

it('finds the events of an earlier file, and says when an event is in none', async () => {
  const [source, target, empty] = [await truncated(), await compatibleService(), await compatibleService()];
  await target.client().append('s', events('x'));
  await importInto(target, await graveyar(source, 'export', '-', '--type-regex', '^[a-z]'));
  const file = await graveyar(source, 'export', '-', '--stream', 'list');
  expect((await importInto(target, file)).stderr).not.toContain('link');
  expect(await linked(target)).toBe(await linked(source));
  expect((await importInto(empty, file)).stderr).toMatch(/2 links lead to no event.*\n.*2 links may lead to another/);
});

it('translates what it can in a file that names no targets, and leaves links that people wrote', async () => {
  const [source, target] = [await truncated(), await compatibleService()];
  const written = '{"stream":"list","type":"$>","dataText":"2@s"}\n';
  const { stderr } = await importInto(target, (await graveyar(source, 'read', '--all', '--json')) + written);
  expect(await linked(target)).toMatch(/^.{5}\$>.-c.e$/);
  expect(stderr).toContain('may lead to another event');
});

it('keeps links to later events in an export that is resumed after a truncation', async () => {
  const [source, target, scratch] = [await truncated(), await compatibleService(), await temporaryDirectory()];
  onTestFinished(scratch.remove);
  const file = `${scratch.path}/events.ndjson`;
  await graveyar(source, 'export', file);
  await source.client().setStreamMetadata('s', { truncateBefore: 4 });
  await graveyar(source, 'export', file, '--resume');
  await graveyar(target, 'import', file);
  expect(await linked(target)).toBe(await linked(source));
});
