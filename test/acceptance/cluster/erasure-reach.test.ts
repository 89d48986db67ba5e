// An erasure succeeds only when the store no longer has the data: removed events, custom metadata,
// parked reasons, projections and other lineages. Real servers, whose files are searched.
import { randomBytes } from 'node:crypto';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ErasureIncompleteError } from '../../../src/client/index.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { ERASED_REASON } from '../../../src/domain/removal/erased-part.ts';
import { IN_OTHER_METADATA } from '../../../src/domain/removal/erasure-advice.ts';
import { UNREACHED } from '../../../src/domain/removal/erasure-remainders.ts';
import { startLocal } from '../../support/cluster/local-servers.ts';
import type { LocalServer } from '../../support/cluster/local-servers.ts';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { eventually } from '../../support/eventually.ts';
import { runInProcess } from '../../support/processes/in-process.ts';

const WHY = { reason: 'asked' };
const WAIT = { ...WHY, wait: true };
const marker = (): string => randomBytes(12).toString('hex');
const archiveOf = ({ directory }: LocalServer): string => join(directory, 'archive');
const placesOf = ({ directory }: LocalServer, text: string): string[] =>
  [...new Set(findMarkers(directory, [text]).map(({ file }) => file.split('/')[0] ?? ''))].sort();

async function start(hasArchive: boolean): Promise<[LocalServer, GraveyarClient]> {
  const server = await startLocal({}, (own) => (hasArchive ? { archiveTo: archiveOf(own) } : {}));
  return [server, server.client()];
}

function untilArchived(server: LocalServer, text: string): Promise<void> {
  return eventually('the archive to have the text', () => placesOf(server, text).includes('archive'));
}

/** Deletes a cart of Ann and Ben, and waits until no search of the store can find it. */
async function reclaimCart(server: LocalServer, client: GraveyarClient): Promise<{ ann: string; ben: string }> {
  const names = { ann: marker(), ben: marker() };
  const events = Object.entries(names).map(([id, name]) => ({ type: 't', data: { id, name }, tags: [`who:${id}`] }));
  await client.append('cart', events);
  await client.deleteStream('cart');
  await eventually('the cart to be reclaimed', () => /space reclaimed.*"removedEvents":[2-9]/.test(server.log));
  return names;
}

async function remaindersOf(wait: Promise<unknown>): Promise<string[]> {
  const error: unknown = await wait.catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(ErasureIncompleteError);
  return (error as ErasureIncompleteError).remainders.map(({ name, text }) => name || text);
}

describe('removed events', () => {
  it.each([{ tag: 'who:ann' }, { data: { key: 'id', value: 'ann' } }])('leave the archive by %j', async (selector) => {
    const [server, client] = await start(true);
    const { ann, ben } = await reclaimCart(server, client);
    await untilArchived(server, ann);
    expect((await client.eraseMatching({ ...selector, within: 'order' }, WAIT)).streamIds).toEqual([]);
    expect((await client.eraseMatching(selector, { dryRun: true })).streamIds).toEqual(['cart']);
    expect(placesOf(server, ann)).toContain('archive');
    expect(await client.eraseMatching(selector, WAIT)).toMatchObject({ events: 0, streamIds: ['cart'] });
    expect([placesOf(server, ann), placesOf(server, 'who:ann')]).toEqual([[], []]);
    expect(placesOf(server, ben)).toContain('archive');
    expect((await client.eraseMatching(selector, { dryRun: true })).streamIds).toEqual([]);
  });

  it('leave the files of a store without an archive, although nothing can search them', async () => {
    const [server, client] = await start(false);
    const { ann } = await reclaimCart(server, client);
    expect(placesOf(server, ann)).toEqual(['data']);
    await client.eraseMatching({ tag: 'who:ann' }, WAIT);
    expect([placesOf(server, ann), placesOf(server, 'who:ann')]).toEqual([[], []]);
  });

  it('that nothing can search make the wait fail for each projection that may have folded them', async () => {
    const [server, client] = await start(false);
    const folding = (source: string): string =>
      `${source}.when({ $init: () => ({ names: [] }), t(state, { data }) { state.names.push(data.name) } })`;
    await client.serverProjections.create('carts', folding("fromStream('cart')"));
    await client.serverProjections.create('orders', folding("fromStream('order')"));
    for (const stream of ['cart', 'order']) await client.append(stream, [{ type: 't', data: {}, tags: ['who:cy'] }]);
    await client.setStreamMetadata('order', { custom: { note: 'removes nothing' } });
    for (const name of ['carts', 'orders']) await client.serverProjections.state(name, { atLeast: 'end' });
    await reclaimCart(server, client);
    expect(await remaindersOf(client.eraseMatching({ tag: 'who:ann' }, WAIT))).toEqual(['projection:carts']);

    await client.serverProjections.reset('carts');
    await client.append('cart', [{ type: 't', data: {} }]);
    await client.serverProjections.state('carts', { atLeast: 'end' });
    await client.eraseMatching({ tag: 'who:ben' }, WAIT);
  });

  it('make every wait fail until the erasure is repeated with a readable archive', async () => {
    const [server, client] = await start(true);
    const { ann } = await reclaimCart(server, client);
    await client.append('customer', [{ type: 't', data: { name: ann }, tags: ['who:ann'] }]);
    const archive = archiveOf(server);
    renameSync(archive, `${archive}-away`);
    const { position, warnings } = await client.eraseMatching({ tag: 'who:ann' }, WHY);
    expect(warnings).toContain(UNREACHED.archive);
    expect((await client.readStream('customer').toArray()).map(({ erased }) => erased)).toEqual([true]);
    expect(await remaindersOf(client.untilErased(position))).toEqual([UNREACHED.archive]);
    expect(await remaindersOf(client.eraseMatching({ tag: 'who:ann' }, WAIT))).toEqual([UNREACHED.archive]);

    await server.stop();
    rmSync(archive, { recursive: true, force: true });
    renameSync(`${archive}-away`, archive);
    await server.start({ archiveTo: archive });
    expect(await remaindersOf(client.untilErased(position))).toEqual([UNREACHED.archive]);
    await client.eraseMatching({ tag: 'nobody' }, WAIT);
    await client.eraseMatching({ tag: 'who:ann' }, WAIT);
    expect(placesOf(server, ann)).toEqual([]);
  });
});

describe('custom metadata', () => {
  const RULES = { maxCount: 5, acl: { read: ['staff'] } };

  it('leaves with its stream, and a restore to an earlier moment keeps the ACL and the retention', async () => {
    const [server, client] = await start(true);
    const names = [marker(), marker()];
    await client.append('person', [{ type: 't' }]);
    for (const name of names) await client.setStreamMetadata('person', { ...RULES, custom: { name } });
    const { lastPosition } = await client.append('other', [{ type: 't' }]);
    for (const name of names) await untilArchived(server, name);
    await client.untilErased(await client.eraseEvents('person', [0], WHY));
    expect((await client.streamMetadata('person')).metadata.custom).toEqual({ name: names[1] });

    const progress = await client.untilErased(await client.eraseStream('person', WHY));
    expect(progress?.kept?.join()).toContain('the id, ACL and retention of each stream');
    expect((await client.streamMetadata('person')).metadata).toEqual(RULES);
    expect(names.map((name) => placesOf(server, name))).toEqual([[], []]);

    await server.stop();
    const dataDirectory = join(server.directory, 'restored');
    const from = ['--from', archiveOf(server), '--into', dataDirectory, '--to-position', String(lastPosition + 1)];
    expect(await runInProcess(['backup', 'restore', ...from])).toMatchObject({ code: 0 });
    expect(await runInProcess(['backup', 'verify', '--from', archiveOf(server)])).toMatchObject({ code: 0 });
    await server.start({ dataDirectory });
    expect((await client.streamMetadata('person')).metadata).toEqual(RULES);
  });

  it('is found by its value, also in a replaced revision and behind a tombstone', async () => {
    const [server, client] = await start(true);
    const name = marker();
    for (const stream of ['current', 'replaced', 'closed'])
      await client.setStreamMetadata(stream, { ...RULES, custom: { name } });
    await client.setStreamMetadata('replaced', { ...RULES, custom: { name: 'Ben' } });
    await client.deleteStream('closed', { tombstone: true });
    await untilArchived(server, name);
    const other = await client.eraseMatching({ data: { key: 'owner', value: name } }, WHY);
    expect([other.streamIds, other.warnings.includes(IN_OTHER_METADATA)]).toEqual([[], true]);
    const { streamIds, warnings } = await client.eraseMatching({ data: { key: 'name', value: name } }, WAIT);
    expect([streamIds.toSorted(), warnings.includes(IN_OTHER_METADATA)]).toEqual([
      ['closed', 'current', 'replaced'],
      false,
    ]);
    expect(placesOf(server, name)).toEqual([]);
    expect((await client.streamMetadata('current')).metadata).toEqual(RULES);
    expect((await client.streamMetadata('replaced')).metadata.custom).toEqual({ name: 'Ben' });
  });
});

describe('the reason of a parked event', () => {
  const settings = { retriesMax: 0 };
  const reasonsIn = async (client: GraveyarClient, group: string): Promise<string[]> =>
    (await Array.fromAsync(client.groups.parked(group))).map(({ reason }) => reason).sort();

  async function park(
    client: GraveyarClient,
    group: string,
    count: number,
    before?: () => Promise<unknown>,
  ): Promise<void> {
    const stop = new AbortController();
    const handler = async (event: { json: () => unknown }): Promise<void> => {
      await before?.();
      throw new Error(String(event.json()));
    };
    const { finished } = client.consume(group, handler, { signal: stop.signal });
    await eventually('the events to be parked', async () => (await reasonsIn(client, group)).length === count);
    stop.abort();
    await finished;
  }

  it('leaves all files, also after a discard and with a deleted consumer group', async () => {
    const [server, client] = await start(true);
    const [ann, ben] = [marker(), marker()];
    for (const [stream, name] of Object.entries({ ann, ben }))
      await client.append(stream, [{ type: 't', data: JSON.stringify(name) }]);
    for (const group of ['kept', 'discarded', 'deleted']) {
      await client.groups.create(group, { settings });
      await park(client, group, 2);
    }
    await client.groups.create('of-stream', { stream: 'ann', settings });
    await park(client, 'of-stream', 1);
    await client.groups.discard('discarded', { ids: [0, 1] });
    await client.groups.delete('deleted');
    await untilArchived(server, ann);
    await client.untilErased(await client.eraseEvents('ann', [0], WHY));
    expect(placesOf(server, ann)).toEqual([]);
    expect(await reasonsIn(client, 'kept')).toEqual([expect.stringContaining(ben), ERASED_REASON]);
    expect(await reasonsIn(client, 'of-stream')).toEqual([ERASED_REASON]);
    expect(await client.groups.replay('kept')).toBe(2);
  });

  it('is erased although the handler has failed only after the erasure', async () => {
    const [server, client] = await start(false);
    const ann = marker();
    await client.append('ann', [{ type: 't', data: JSON.stringify(ann) }]);
    await client.groups.create('late', { settings });
    await park(client, 'late', 1, async () => client.untilErased(await client.eraseEvents('ann', [0], WHY)));
    await eventually('the reason to leave the files', () => placesOf(server, ann).length === 0);
    expect(await reasonsIn(client, 'late')).toEqual([ERASED_REASON]);
  });
});

describe('a wait', () => {
  it('fails while a projection must be reset, unless that is accepted, and goes on during its sweep', async () => {
    const [server, client] = await start(false);
    const name = marker();
    const script = `fromAll().when({ $init: () => ({ names: [] }), t(state, { data }) { state.names.push(data.name) } }).outputState()`;
    await client.serverProjections.create('names', script);
    await client.append('person', [{ type: 't', data: { name }, tags: ['ann'] }]);
    await client.serverProjections.state('names', { atLeast: 'end' });
    await expect(client.eraseMatching({ tag: 'ann' }, { ...WHY, accept: ['projection:names'] })).rejects.toThrow(
      'wait',
    );
    await expect(client.eraseMatching({ tag: 'ann' }, { ...WAIT, accept: ['names'] })).rejects.toThrow('accept[0]');
    const erase = (...flags: string[]) =>
      runInProcess(['erase', '--tag', 'ann', '--reason', 'r', '--yes', '--address', server.address, ...flags]);
    expect((await erase('--accept', 'projection:names')).stderr).toContain("needs option '--wait'");
    expect((await client.eraseMatching({ tag: 'ann' }, { dryRun: true })).events).toBe(1);

    const failed = await erase('--wait', '--accept', 'projection:other');
    expect([failed.code, failed.stdout]).toEqual([1, expect.not.stringContaining('is gone')]);
    expect(failed.stderr).toMatch(/the events are erased.*\n.*reset 'names'.*loses.*\n.*--accept 'projection:names'/);
    expect((await erase('--wait', '--accept', 'projection:names')).code).toBe(0);
    expect(await remaindersOf(client.eraseMatching({ tag: 'ann' }, WAIT))).toEqual(['projection:names']);
    const { position } = await client.eraseMatching({ tag: 'ann' }, { ...WAIT, accept: ['projection:names'] });

    await client.serverProjections.reset('names');
    await client.untilErased(position);
    expect(placesOf(server, name)).toEqual([]);
  });

  it('fails while the lineage before a restore is not retired, unless that is accepted', async () => {
    const [server, client] = await start(true);
    const name = marker();
    await client.append('person', [{ type: 't', data: { name } }]);
    await untilArchived(server, name);
    await server.stop();
    const archive = archiveOf(server);
    const [old = ''] = readdirSync(archive);
    rmSync(join(server.directory, 'data'), { recursive: true });
    const dataDirectory = join(server.directory, 'restored');
    expect(await runInProcess(['backup', 'restore', '--from', archive, '--into', dataDirectory])).toMatchObject({
      code: 0,
    });
    await server.start({ dataDirectory, archiveTo: archive });
    const restored = server.client();
    const position = await restored.eraseStream('person', WHY);
    expect(await remaindersOf(restored.untilErased(position))).toEqual([`lineage:${old}`]);
    await restored.untilErased(position, { accept: [`lineage:${old}`] });
    expect(placesOf(server, name)).toEqual(['archive']);

    const successor = readdirSync(archive).find((folder) => folder !== old) ?? '';
    const retire = ['backup', 'retire', '--yes', '--from', archive, '--lineage', old, '--successor', successor];
    expect(await runInProcess(retire)).toMatchObject({ code: 0 });
    await restored.untilErased(position);
    expect(placesOf(server, name)).toEqual([]);
  });
});
