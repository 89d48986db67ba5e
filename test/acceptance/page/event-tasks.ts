/**
 * What people do with streams and events. Each task has its own streams.
 */
import { expect } from 'vitest';
import type { NewEvent } from '../../../src/client/index.ts';
import type { Visitor } from './visitor.ts';

export type Tasks = Readonly<Record<string, (visitor: Visitor) => Promise<void>>>;

/** From `first` down to `last`. */
const down = (first: number, last: number): number[] => Array.from({ length: first - last + 1 }, (_, at) => first - at);
const events = (count: number, event: NewEvent = { type: 'counted' }): NewEvent[] =>
  Array.from({ length: count }, () => event);

export const EVENT_TASKS: Tasks = {
  'appends with an expected version, and copies the command': async (visitor) => {
    const data = '{"id": 18446744073709551615, "price": 1.10, "note": "it\'s $HOME"}';
    await visitor.open('append');
    await visitor.fill({
      Stream: 'carts-1',
      Type: 'added',
      Data: data.slice(0, -1),
      Tags: 'a, b',
      'Expected version': 'none',
    });
    await visitor.press('Append');
    await visitor.sees('looks like JSON but is invalid');
    await visitor.fill({ Data: data, Metadata: '{"by":"ann"}' });
    await visitor.press('Append');
    await visitor.sees('Appended at revision 0');
    await visitor.inspect();
    expect(await visitor.runCommand()).toContain('appended: carts-1, revision 1');
    await visitor.fill({ Type: 'removed' });
    await visitor.press('Append');
    await visitor.sees('expected 0, but it is at revision 1');
    const stored = await Array.fromAsync(visitor.site.client.readStream('carts-1'), (event) => ({
      texts: [event.data, event.metadata].map((bytes) => Buffer.from(bytes).toString()),
      rest: [event.type, event.contentType, ...event.tags],
    }));
    const expected = { texts: [data, '{"by":"ann"}'], rest: ['added', 'application/json', 'a', 'b'] };
    expect(stored).toEqual([expected, expected]);

    await visitor.open('stream', { name: 'carts-1' });
    await visitor.follow('1');
    await visitor.sees(/^18446744073709551615$/);
    await visitor.sees(/^1\.10$/);
    await visitor.inspect();
    await visitor.press('Text', visitor.page.getByRole('region', { name: 'Data', exact: true }));
    await visitor.sees(data);
    await visitor.press('Binary', visitor.page.getByRole('region', { name: 'Metadata' }));
    await visitor.sees('7b 22 62 79 22');
    await visitor.press('Close');
  },

  'searches streams as the user types, and pages them': async (visitor) => {
    const names = down(159, 100)
      .map((number) => `users-${number}`)
      .reverse();
    await Promise.all(names.map((name) => visitor.site.client.append(name, events(1))));
    await visitor.follow('Streams');
    await visitor.page.getByLabel('Stream begins with').pressSequentially('users-15');
    await visitor.seesColumn('Stream', names.slice(50));
    await visitor.inspect();
    await visitor.fill({ 'Stream begins with': 'users-' });
    await visitor.seesColumn('Stream', names.slice(0, 50));
    await visitor.follow('Next');
    await visitor.seesColumn('Stream', names.slice(50));
    await visitor.follow('Previous');
    await visitor.seesColumn('Stream', names.slice(0, 50));
    for (const name of ['users-107', 'users-155']) await visitor.site.client.append(name, events(1));
    await visitor.press('Recently changed');
    await expect.poll(async () => (await visitor.column('Stream')).slice(0, 2)).toEqual(['users-155', 'users-107']);
  },

  'steps through events in both orders, and copies them': async (visitor) => {
    const { page, site } = visitor;
    const copied = async (button: string): Promise<string> => {
      await visitor.press(button);
      await page.locator('button:focus', { hasText: 'Copied' }).waitFor();
      return page.evaluate<string>('navigator.clipboard.readText()');
    };
    await site.client.append(
      'notes-1',
      ['do', 're', 'mi'].map((note) => ({ type: 'sung', data: { note } })),
    );
    await visitor.open('stream', { name: 'notes-1' });
    await visitor.press('Oldest first');
    await visitor.seesColumn('Revision', [0, 1, 2]);
    expect((await visitor.column('Time (Asia/Tokyo)'))[0]).toMatch(/:\d\d\.\d{3} +(just now|.* ago)$/);
    await visitor.follow('0');
    await visitor.press('Next');
    await visitor.sees('"re"');
    await page.keyboard.type('jj');
    await visitor.sees('"mi"');
    await page.keyboard.press('ArrowLeft');
    await visitor.sees('"re"');
    expect(await copied('Copy data')).toBe('{"note":"re"}');
    // Without TLS, other machines have no such function.
    await page.evaluate('navigator.clipboard.writeText = undefined');
    const id = await copied('Copy id');
    await page.evaluate('delete navigator.clipboard.writeText');
    expect(JSON.parse(await copied('Copy event'))).toMatchObject({ id, revision: 1, data: { note: 're' } });
    await visitor.press('Close');
  },

  'pages a stream both ways, and jumps to a revision and a time': async (visitor) => {
    const { page, site } = visitor;
    await site.client.append('log-1', events(70));
    const [before] = await Array.fromAsync(site.client.readStream('log-1', { limit: 1 }));
    const time = new Date(Math.floor(Number(before?.createdAt) / 1000) + 1);
    await expect.poll(() => Date.now()).toBeGreaterThan(time.getTime());
    await site.client.append('log-1', events(50));
    await visitor.open('stream', { name: 'log-1' });
    for (const [link, first, last] of [
      ['Older', 69, 20],
      ['Older', 19, 0],
      ['Newer', 69, 20],
      ['Oldest', 49, 0],
    ] as const) {
      await visitor.follow(link);
      await visitor.seesColumn('Revision', down(first, last));
    }
    const jump = async (text: string): Promise<void> => {
      await visitor.fill({ 'Jump to revision or time': text });
      await page.keyboard.press('Enter');
    };
    // The browser's zone is nine hours ahead.
    await jump(new Date(time.getTime() + 9 * 3_600_000).toISOString().slice(0, -1).replace('T', ' '));
    await visitor.seesColumn('Revision', down(70, 21));
    await jump('2199-01-01');
    await visitor.sees('no event of this list was appended at or after 2199-01-01');
    await jump('7');
    await visitor.seesColumn('Revision', down(7, 0));
    await page.reload();
    await visitor.seesColumn('Revision', down(7, 0));
    await visitor.inspect();
    await page.goBack();
    await visitor.seesColumn('Revision', down(70, 21));
  },

  'follows a stream live, pauses, and holds still under the pointer': async (visitor) => {
    const { client } = visitor.site;
    await visitor.open('stream', { name: 'live-1' });
    await visitor.sees('This stream has no events');
    await client.append('live-1', events(2));
    await visitor.seesColumn('Revision', [1, 0]);
    await visitor.press('Pause');
    await visitor.sees('Paused');
    await client.append('live-1', events(1));
    await visitor.sees('revisions 0 to 2');
    expect(await visitor.column('Revision')).toEqual(['1', '0']);
    await visitor.press('Go live');
    await visitor.seesColumn('Revision', [2, 1, 0]);
    await visitor.row('counted').first().hover();
    await client.append('live-1', events(500));
    await client.eraseEvents('live-1', [1], { reason: 'asked for' });
    await visitor.seesColumn('Data', ['no data', 'erased', 'no data']);
    await visitor.sees('Holding still');
    await visitor.page.mouse.move(0, 0);
    await visitor.seesColumn('Revision', down(502, 453));
    await client.append('live-1', events(1));
    await visitor.seesColumn('Revision', down(503, 454));
  },

  'filters all events, and follows a tag and a type': async (visitor) => {
    const { client } = visitor.site;
    await client.append('eu-1', [{ type: 'sold', tags: ['vip'] }]);
    await client.append('eu-2', [{ type: 'lent', tags: ['vip', 'late'] }]);
    await client.append('us-1', events(60, { type: 'sold' }));
    await visitor.follow('All events');
    await visitor.fill({ 'Stream begins with': 'eu-', 'Any of these types': 'sold' });
    await visitor.press('Filter');
    await visitor.seesColumn('Stream', ['eu-1']);
    await client.append('us-2', [{ type: 'sold' }]);
    await client.append('eu-3', [{ type: 'sold' }]);
    await visitor.seesColumn('Stream', ['eu-3', 'eu-1']);
    await visitor.fill({ 'Jump to position or time': '2020-01-01' });
    await visitor.page.keyboard.press('Enter');
    await visitor.seesColumn('Stream', ['eu-1']);
    await visitor.follow('vip');
    await visitor.seesColumn('Stream', ['eu-2', 'eu-1']);
    expect(await visitor.page.getByLabel('All of these tags').inputValue()).toBe('vip');
    await visitor.inspect();
    await visitor.follow('lent');
    await visitor.seesColumn('Stream', ['eu-2']);
    await visitor.press('Pause');
    await visitor.sees('Paused');
    expect((await visitor.runCommand()).match(/\b(eu|us)-\d/g)).toEqual(['eu-2']);
  },

  'sets retention and the ACL, and keeps the other metadata': async (visitor) => {
    const { client } = visitor.site;
    await client.append('sensor-1', events(5));
    await client.setStreamMetadata('sensor-1', { forgetRemovedIds: true, custom: { unit: 'K' } });
    await visitor.open('stream', { name: 'sensor-1' });
    await visitor.press('Retention');
    await visitor.fill({ 'Maximum count': '3', 'Maximum age': '6M' });
    await visitor.press('Set retention');
    await visitor.sees('the maximum age must be whole seconds');
    await visitor.fill({ 'Maximum age': '30d' });
    await visitor.sees(/removes all but the newest 3 events \(2 now.*older than 30 days/);
    await visitor.inspect();
    await visitor.press('Set retention');
    await visitor.sees('revisions 2 to 4');
    await visitor.seesColumn('Revision', [4, 3, 2]);
    await visitor.page.mouse.move(0, 0);
    await client.append('sensor-1', events(1));
    await visitor.seesColumn('Revision', [5, 4, 3]);
    await visitor.press('ACL');
    await visitor.fill({ Read: 'ann, billing', Append: '[]' });
    await visitor.press('Set ACL');
    await visitor.sees('Read: ann, billing · Append: administrators');
    expect((await client.streamMetadata('sensor-1')).metadata).toEqual({
      maxCount: 3,
      maxAgeSeconds: 30 * 86_400,
      acl: { read: ['ann', 'billing'], write: [] },
      forgetRemovedIds: true,
      custom: { unit: 'K' },
    });
  },

  'erases and deletes, after naming what is lost': async (visitor) => {
    const { page, site } = visitor;
    await site.client.append('person-1', events(3, { type: 'named', data: 'Ann' }));
    const erased = (): Promise<boolean[]> =>
      Array.fromAsync(site.client.readStream('person-1'), (event) => event.erased);
    await visitor.open('stream', { name: 'person-1', stream: 'person-1', revision: '1' });
    await visitor.sees('Content type');
    await visitor.press('Erase');
    await visitor.sees('of revision 1 (named) of person-1');
    await visitor.fill({ Reason: 'request 12' });
    await visitor.press('Erase event');
    await visitor.sees(/No reader sees the content|The content is gone/);
    await page.keyboard.press('Escape');
    await visitor.sees('This event was erased');
    await visitor.press('Close');
    expect(await erased()).toEqual([false, true, false]);

    await visitor.press('Delete');
    await visitor.sees('all its events: 3 events');
    await visitor.inspect();
    await visitor.press('Cancel');
    await visitor.press('Erase');
    await visitor.fill({ Reason: 'request 13' });
    await visitor.press('Erase events');
    await visitor.sees(/No reader sees the content|The content is gone/);
    await visitor.press('Close');
    expect(await erased()).toEqual([true, true, true]);

    await visitor.press('Delete');
    await visitor.press('Delete stream');
    await visitor.sees('This stream is deleted');
    await visitor.press('Delete');
    await page.getByLabel('Delete for good').check();
    await visitor.press('Delete stream');
    await visitor.sees('This stream was deleted for good');
    await expect(erased()).rejects.toMatchObject({ code: 'STREAM_TOMBSTONED' });
  },
};
