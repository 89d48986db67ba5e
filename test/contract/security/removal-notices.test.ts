// Removal notices as a user with few rights gets them: live, from disk, and with each filter.
import { expect, it } from 'vitest';
import type { RecordedEvent } from '../../../src/client/index.ts';
import type { Filter } from '../../../src/domain/query/filter.ts';
import { isNotice } from '../../../src/domain/removal/removal-notice.ts';
import { eventually } from '../../support/eventually.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const EVENT = { type: 't', tags: ['x'] };
const shown = (event: RecordedEvent): unknown => [event.streamId, event.json(), event.metadata.length];
const notice = (kind: string, streamId: string, ...ranges: number[][]): unknown => [
  streamId,
  { kind, streamId, ranges },
  0,
];

it.each<{ filter?: Filter }>([
  {},
  { filter: { kind: 'stream-prefix', prefix: 'own-a' } },
  { filter: { kind: 'stream-regex', pattern: '^own-a' } },
  { filter: { kind: 'type-prefix', prefix: 't' } },
  { filter: { kind: 'query', query: { items: [{ types: [], tags: ['x'] }] } } },
])('has only the revisions of readable streams, with %j', async (source) => {
  const { as } = await startSecured();
  const admin = as();
  await admin.access.setRole('own', [{ actions: ['read'], streams: 'own-*' }]);
  await admin.access.setUser('ann', { password: 'password 1', roles: ['own'] });
  const ann = as({ username: 'ann', password: 'password 1' });
  for (const stream of ['own-a1', 'own-a2', 'own-a3', 'own-a-hidden', 'own-b', 'foreign'])
    await admin.append(stream, [EVENT, EVENT, EVENT]);
  await admin.setStreamMetadata('own-a-hidden', { acl: { read: [] } });
  const options = { ...source, includeRemovals: true };
  let isLive = false;
  const follow = async (): Promise<unknown[]> => {
    const notices: unknown[] = [];
    for await (const message of ann.subscribe(options).messages()) {
      isLive ||= message.kind === 'caught-up';
      if (message.kind !== 'events') continue;
      notices.push(...message.events.filter(isNotice).map(shown));
      if (message.events.at(-1)?.streamId === 'own-a-end') break;
    }
    return notices;
  };
  const live = follow();
  await eventually('the subscription to be live', () => isLive);

  await admin.eraseEvents('own-a1', [0, 2], { reason: 'secret' });
  await admin.setStreamMetadata('own-a1', { truncateBefore: 1 });
  for (const stream of ['own-a2', 'own-a-hidden', 'foreign']) await admin.eraseStream(stream, { reason: 'secret' });
  await admin.deleteStream('own-a3', { tombstone: true });
  await admin.deleteStream('own-b');
  await admin.setStreamMetadata('own-a-end', { maxCount: 5 });
  await admin.append('own-a-end', [{ ...EVENT, type: '$removal' }, EVENT]);

  const expected = [
    notice('erased', 'own-a1', [0, 0], [2, 2]),
    notice('truncated', 'own-a1', [0, 0]),
    notice('deleted', 'own-a2', [0, 2]),
    notice('erased', 'own-a2', [0, 2]),
    notice('deleted', 'own-a3', [0, 2]),
    ...(source.filter?.kind.startsWith('stream') === true ? [] : [notice('deleted', 'own-b', [0, 2])]),
  ];
  expect(await live).toEqual(expected);
  expect(await follow()).toEqual(expected);
  const read = (await ann.readAll({ ...options, direction: 'backwards' }).toArray()).toReversed();
  expect(read.filter(isNotice).map(shown)).toEqual(expected);
  expect(read.filter((event) => !isNotice(event))).toEqual(await ann.readAll(source).toArray());
});
