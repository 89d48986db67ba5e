// Running projections and consumer groups follow a jump, and see no deletion and no placeholder.
import { expect, it, onTestFinished } from 'vitest';
import { withServer } from '../../support/client/lived-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const SCRIPT = `fromAll().foreachStream().when({
  $init: () => ({ seen: [] }),
  $any: (state, event) => { state.seen.push(Number(event.sequenceNumber)); },
  $deleted: (state) => { state.seen.push('deleted'); },
})`;

it('gives projections and consumer groups exactly the imported events', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await withServer(path, [], async (client) => {
    await client.serverProjections.create('seen', SCRIPT);
    await client.groups.create('workers', { stream: 'a' });
    const consumed = new Set<number>();
    const worker = client.consume('workers', ({ revision }) => void consumed.add(revision));
    const projected = async () => (await client.serverProjections.state('seen', { partition: 'a' })).state;
    const seen: number[] = [];
    for (const firstRevision of [5, 70, 2 ** 32]) {
      const part = { streamId: 'a', firstRevision, events: [{ type: 't', data: {} }] };
      await client.transaction(firstRevision === 70 ? [{ ...part, events: [] }, part] : [part], { sequence: true });
      seen.push(firstRevision);
      await expect.poll(() => [...consumed]).toEqual(seen);
      await expect.poll(projected).toEqual({ seen });
    }
    await worker.stop();
  });
});
