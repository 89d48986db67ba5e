// The cached ACLs of streams.
import { expect, it, onTestFinished } from 'vitest';
import { writeDocument } from '../../../../src/domain/removal/metadata-document.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { StreamAcls } from '../../../../src/pipeline/system/stream-acls.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { eventId } from '../../../support/events.ts';

const { signal } = new AbortController();

it('are as new as the metadata, and loaded once', async () => {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  onTestFinished(() => pipeline.stop());
  const acls = new StreamAcls(store);
  let id = 0;
  const set = async (streamId: string, read: readonly string[]): Promise<void> => {
    const acl = { read, write: null, delete: null, metadataRead: null, metadataWrite: null };
    const data = writeDocument({ maxCount: null, maxAgeSeconds: null, truncateBefore: null, acl, custom: '' });
    const event = {
      id: eventId(++id),
      type: '$metadata',
      data,
      contentType: '',
      metadata: new Uint8Array(0),
      tags: [],
    };
    const part = {
      streamId: `$$${streamId}`,
      events: [event],
      expectedVersion: { kind: 'any' },
      change: 'set',
    } as const;
    await pipeline.append({ streams: [part], condition: null }, signal);
  };
  expect(acls.of('a')).toBeNull();
  await set('a', ['ann']);
  const loading = acls.of('a');
  expect(loading).toBeInstanceOf(Promise);
  expect(await loading).toMatchObject({ read: ['ann'] });
  expect(acls.of('a')).toMatchObject({ read: ['ann'] });
  expect(await acls.of('b')).toBeNull();
  expect(acls.of('b')).toBeNull();

  // A change during the lookup: the old ACL must not stay.
  await set('c', ['ann']);
  const before = acls.of('c');
  await set('c', ['bob']);
  await before;
  expect(await acls.of('c')).toMatchObject({ read: ['bob'] });
  await set('a', ['bob']);
  expect(await acls.of('a')).toMatchObject({ read: ['bob'] });
});
