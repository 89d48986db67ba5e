// What the readers of a store see while an import runs.
import { writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { appendMessage } from '../../../../src/client/new-event.ts';
import { readAppendEvent } from '../../../../src/grpc/native/append/append-request.ts';
import { MiB } from '../../../../src/lib/sizes.ts';
import { formatEventTime } from '../../../../src/lib/text/event-time.ts';
import { AppendEventRequest } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventId } from '../../../support/events.ts';
import { importInto } from '../../../support/client/import-into.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import type { GrpcService } from '../../../support/grpc/grpc-service.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { startSecured } from '../../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const PASSWORD = 'password 1';
const OLD = { createdAt: '2020-01-01T00:00:00Z' };

const textOf = (lines: readonly object[]): string =>
  lines.map((line) => `${JSON.stringify({ stream: 's', ...line })}\n`).join('');

/** Calls `look` after each batch of an import, before the import gets its answer. */
function afterEachBatch({ pipeline }: GrpcService, look: () => Promise<unknown>): void {
  const appendSequence = pipeline.appendSequence.bind(pipeline);
  vi.spyOn(pipeline, 'appendSequence').mockImplementation(async (...call) => {
    const results = await appendSequence(...call);
    await look();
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

describe('an ACL', () => {
  const NAMED = /ACL of stream "s" must precede/;
  const METADATA = { maxCount: 1200, acl: { read: ['payroll'], write: [] } };
  const ACL = { id: eventId(1), streamMetadata: METADATA };
  const EVENTS = Array.from({ length: 1500 }, (_, data) => ({ type: 't', data, ...OLD }));

  /** Ann imports, and the ACL shuts her out. `seen` gets what Bob can read after each batch. */
  async function scene(options = { awaitsImport: true }) {
    const target = await startSecured({}, {}, options);
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    const admin = target.as();
    await admin.access.setRole('importer', [{ actions: ['read', 'append', 'metadata'], streams: '*' }]);
    await admin.access.setUser('ann', { password: PASSWORD, roles: ['importer'] });
    await admin.access.setUser('bob', { password: PASSWORD, roles: ['reader'] });
    const bob = target.as({ username: 'bob', password: PASSWORD });
    const seen: number[] = [];
    afterEachBatch(target, async () => seen.push((await bob.readAll().toArray()).length));
    const run = (source: 'file' | 'pipe', lines: readonly object[], ...flags: string[]) => {
      writeFileSync(`${path}/file`, textOf(lines));
      const args = ['import', source === 'file' ? `${path}/file` : '-', '--address', target.address, ...flags];
      return runInProcess([...args, '--username', 'ann'], [Buffer.from(textOf(lines))], {
        GRAVEYAR_PASSWORD: PASSWORD,
      });
    };
    const changes = async (): Promise<number | null> => (await admin.streamMetadata('s')).revision;
    return { admin, seen, run, changes, audit: target.audit, address: target.address };
  }

  describe.each([[[]], [['--keep-times']]])('with %j', (flags) => {
    it.each([
      ['first', 'file', [ACL, ...EVENTS]],
      ['first', 'pipe', [ACL, ...EVENTS]],
      ['last', 'file', [...EVENTS, ACL]],
      ['last', 'pipe', [...EVENTS, ACL]],
      ['last, without an id,', 'file', [...EVENTS, { streamMetadata: METADATA }]],
      ['after another', 'file', [{ streamMetadata: { acl: { read: ['bob'] } } }, ...EVENTS, ACL]],
    ] as const)('that comes %s in a %s hides all events', async (_, source, lines) => {
      const { admin, seen, run, changes } = await scene();
      expect((await run(source, lines, ...flags, '--dry-run')).stderr).not.toContain('ACL');
      expect(await changes()).toBeNull();
      const { code, stderr } = await run(source, lines, ...flags);
      expect([code, stderr]).toEqual([0, expect.not.stringContaining('ACL')]);
      expect(seen).toEqual([0, 0]);
      expect((await admin.streamMetadata('s')).metadata).toEqual(METADATA);
      expect(await admin.readStream('s').toArray()).toHaveLength(1200);

      await admin.setStreamMetadata('s', { acl: { read: [] } });
      const before = await changes();
      expect(await run(source, lines, ...flags)).toMatchObject({ code: 0 });
      expect(await changes()).toBe(before);
    });
  });

  it('is not lifted by earlier metadata at the end of a window', async () => {
    const { seen, run } = await scene();
    const large = { type: 't', dataText: 'x'.repeat(13 * MiB) };
    const lines = [{ streamMetadata: {} }, ...Array.from({ length: 6 }, () => large), ACL];
    expect(await run('file', lines)).toMatchObject({ code: 0 });
    expect(seen).toEqual([0, 0, 0, 0, 0, 0]);
  });

  it('is set at its line with --unbuffered', async () => {
    const { seen, run } = await scene();
    expect(await run('pipe', [ACL, ...EVENTS], '--unbuffered')).toMatchObject({ code: 0 });
    expect(seen).toEqual([0, 0]);
  });

  it('that is invalid, or may be in a damaged part, stops the import before the events', async () => {
    const { admin, seen, run, address } = await scene();
    const { code, stderr } = await run('file', [...EVENTS, { streamMetadata: { acl: { raed: [] } } }]);
    expect([code, stderr]).toEqual([1, expect.stringContaining('line 1501: ')]);
    const cut = Buffer.from(JSON.stringify(EVENTS.map((one) => ({ stream: 's', ...one }))).slice(0, -1));
    const args = ['import', '-', '--address', address, '--username', 'ann'];
    expect((await runInProcess(args, [cut], { GRAVEYAR_PASSWORD: PASSWORD })).stderr).toContain('ends early');
    expect([seen, await admin.readAll().toArray()]).toEqual([[], []]);
  });

  it.each([
    [{ maxCount: 5 }, false],
    [{ acl: {} }, false],
    [{ acl: { write: [] } }, false],
    [{ acl: { read: ['ann', 'bob'] } }, false],
    [{ acl: { read: ['$all'] } }, false],
    [{ acl: { read: ['ann'] } }, true],
    [{ acl: { read: ['ann', 'payroll'], delete: [] } }, true],
  ])('of the store is replaced by %j without the flag: %s', async (streamMetadata, isNarrower) => {
    const { admin, seen, run } = await scene();
    const present = { acl: { read: ['ann', 'payroll'] } };
    await admin.setStreamMetadata('s', present);
    const lines = [{ type: 't' }, { streamMetadata }];
    const code = isNarrower ? 0 : 9;
    expect((await run('file', lines, '--dry-run')).stdout.includes('--allow-wider-acls')).toBe(!isNarrower);
    expect(await run('file', lines)).toMatchObject({ code });
    expect((await admin.streamMetadata('s')).metadata).toEqual(isNarrower ? streamMetadata : present);
    expect(seen).not.toContain(1);
    expect(await run('file', lines, '--allow-wider-acls')).toMatchObject({ code: 0 });
    expect({ acl: {}, ...(await admin.streamMetadata('s')).metadata }).toEqual({ acl: {}, ...streamMetadata });
  });

  it('alone in its line narrows the present one, and leaves the other metadata', async () => {
    const { admin, run } = await scene();
    await admin.setStreamMetadata('s', { maxCount: 5, acl: { read: ['ann', 'eve'], delete: [] } });
    const lines = [{ streamMetadata: { acl: { read: ['ann', 'bob'], write: [] } }, onlyAcl: true }, { type: 't' }];
    expect(await run('file', lines)).toMatchObject({ code: 0 });
    const acl = { read: ['ann'], write: [], delete: [] };
    expect((await admin.streamMetadata('s')).metadata).toEqual({ maxCount: 5, acl });
    expect(await run('file', lines, '--verify')).toMatchObject({ code: 0 });
    await admin.setStreamMetadata('s', { acl: { ...acl, read: ['ann', 'eve'] } });
    expect((await run('file', lines, '--verify')).stdout).toContain('its metadata differs');
  });

  it('that the user may not read is not replaced', async () => {
    const { admin, seen, run } = await scene();
    await admin.setStreamMetadata('s', { acl: { read: [] } });
    for (const line of [ACL, { streamMetadata: { maxCount: 5 } }])
      expect(await run('file', [line, { type: 't' }])).toMatchObject({ code: 12 });
    expect((await admin.streamMetadata('s')).metadata).toEqual({ acl: { read: [] } });
    expect(seen).not.toContain(1);
  });

  it('joins the present metadata until the events are stored', async () => {
    const { admin, seen, run } = await scene();
    const present = { maxAgeSeconds: 1000, acl: { write: ['ann'] }, custom: { colour: 'red' } };
    await admin.setStreamMetadata('s', present);
    expect(await run('file', [...EVENTS, {}, ACL])).toMatchObject({ code: 1 });
    expect(seen).toEqual([0, 0]);
    const acl = { write: ['ann'], read: ['payroll'] };
    expect((await admin.streamMetadata('s')).metadata).toEqual({ ...present, acl });
    expect(await run('file', [...EVENTS, ACL])).toMatchObject({ code: 0 });
    expect((await admin.streamMetadata('s')).metadata).toEqual(METADATA);
  });

  it('that the user may not set stops the import before the events', async () => {
    const { admin, seen, run } = await scene();
    await admin.setStreamMetadata('s', { acl: { metadataWrite: [] } });
    const lines = [...EVENTS, { streamMetadata: { acl: { read: [], metadataWrite: [] } } }];
    expect((await run('file', lines, '--dry-run')).stdout).toMatch(/line 1: .*"metadata"/);
    expect(await run('file', lines)).toMatchObject({ code: 12 });
    expect(seen).toEqual([]);
  });

  it('stops the import if its audit entry would prevent --keep-times', async () => {
    const { admin, run, audit } = await scene({ awaitsImport: false });
    const lines = [ACL, { type: 't', createdAt: await timeAfter(admin) }];
    const entries = audit.length;
    expect((await run('file', lines, '--keep-times', '--dry-run')).stdout).toMatch(NAMED);
    expect(audit).toHaveLength(entries);
    const { code, stderr } = await run('file', lines, '--keep-times');
    expect([code, stderr]).toEqual([1, expect.stringMatching(NAMED)]);
    expect(await admin.readAll().toArray()).toEqual([]);
  });

  it('leaves the snapshots of its stream to the last step, so that the times are kept', async () => {
    const { run } = await scene();
    const snapshot = { stream: 'snapshot:h:s', type: '$snapshot-forgotten', ...OLD };
    expect(await run('file', [snapshot], '--keep-times')).toMatchObject({ code: 0 });
    expect(await run('file', [ACL, ...EVENTS], '--keep-times')).toMatchObject({ code: 0 });
  });

  it.each([
    [{ maxCount: 5 }, false],
    [{ maxAgeSeconds: 1000 }, true],
  ])('with --keep-times and the present metadata %j stops the import: %s', async (present, isNamed) => {
    const target = await serviceOfTest();
    const client = target.client();
    await client.setStreamMetadata('s', present);
    const refusal = await client.setStreamMetadata('s', present, { backdated: true }).catch((error: unknown) => error);
    expect(refusal).toEqual(isNamed ? expect.objectContaining({ field: 'backdated_metadata' }) : 1);
    const input = textOf([ACL, { type: 't', createdAt: await timeAfter(client) }]);
    for (const flags of [['--dry-run'], []]) {
      const { code, stdout, stderr } = await importInto(target, input, '--keep-times', ...flags);
      expect([code, NAMED.test(stdout + stderr)], stderr).toEqual([Number(isNamed), isNamed]);
    }
  });
});

/** Returns a time that an imported event can keep. */
async function timeAfter(client: GraveyarClient): Promise<string> {
  const [newest] = await client.readAll({ direction: 'backwards', limit: 1, includeSystem: true }).toArray();
  return formatEventTime((newest?.createdAt ?? 0) + 1);
}
