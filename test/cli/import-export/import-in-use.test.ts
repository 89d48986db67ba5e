// What the readers of a store see while an import runs.
import { expect, it, vi } from 'vitest';
import { appendMessage } from '../../../src/client/new-event.ts';
import { readAppendEvent } from '../../../src/grpc/native/append/append-request.ts';
import { AppendEventRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { importInto } from '../../support/client/import-into.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const PASSWORD = 'password 1';
const OLD = { createdAt: '2020-01-01T00:00:00Z' };

const textOf = (lines: readonly object[]): string =>
  lines.map((line) => `${JSON.stringify({ stream: 's', ...line })}\n`).join('');

/** Calls `look` after each batch of an import, before the import gets its answer. */
function afterEachBatch({ pipeline }: GrpcService, look: () => Promise<unknown>): void {
  const append = pipeline.append.bind(pipeline);
  vi.spyOn(pipeline, 'append').mockImplementation(async (asked, signal) => {
    const results = await append(asked, signal);
    if (asked.isSequence === true) await look();
    return results;
  });
}

const MIXED = [{ data: 1 }, { erased: true }, { erased: true, contentType: 'a/b' }, {}, { erased: true, data: 1 }].map(
  (line, revision) => ({ type: 't', revision, ...OLD, ...line }),
);
const FLAGS = [false, true, true, false, false];

it.each([[[]], [['--keep-times']], [['--keep-revisions']]])(
  'shows an erased event only as erased: %j',
  async (flags) => {
    const target = await serviceOfTest();
    const client = target.client();
    const seen: unknown[] = [];
    afterEachBatch(target, async () => seen.push(await Array.fromAsync(client.readAll(), ({ erased }) => erased)));
    for (let run = 0; run < 2; run++) {
      const { code, stderr } = await importInto(target, textOf(MIXED), ...flags);
      expect([code, stderr]).toEqual([0, expect.not.stringContaining('erased')]);
    }
    expect(seen).toEqual([FLAGS, FLAGS]);
    const stored = await client.readAll({ includeSystem: true }).toArray();
    expect(stored.map(({ contentType }) => contentType)).toEqual(['application/json', '', '', '', 'application/json']);
  },
);

it('needs no right to erase for an erased event', async () => {
  const { as, address } = await startSecured();
  await as().access.setUser('ann', { password: PASSWORD, roles: ['writer'] });
  const args = ['import', '-', '--address', address, '--username', 'ann'];
  const { code, stderr } = await runInProcess(args, [Buffer.from(textOf(MIXED))], { GRAVEYAR_PASSWORD: PASSWORD });
  expect([code, stderr]).toEqual([0, expect.not.stringContaining('erased')]);
  expect(await Array.fromAsync(as().readStream('s'), ({ erased }) => erased)).toEqual(FLAGS);
});

it('stores no content in an erased part, which only a sequence may have', async () => {
  const client = (await serviceOfTest()).client();
  const events = [{ type: 't', data: 'secret', metadata: 'secret', tags: ['secret'] }];
  const parts = [{ streamId: 's', events, erased: true }];
  const request = { ...appendMessage('s', events), erased: true };
  expect(() => readAppendEvent(AppendEventRequest.encode(request).finish())).toThrow('erased: is set');
  await client.transaction(parts, { sequence: true });
  const nothing = { length: 0 };
  expect(await client.readStream('s').toArray()).toMatchObject([
    { erased: true, data: nothing, metadata: nothing, tags: [], contentType: '' },
  ]);
});
