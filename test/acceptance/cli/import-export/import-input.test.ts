// `graveyar import`: the forms that its input has, and stores that have events already.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';

const DATA = '{"n":12345678901234567890,"text":"ü \\" } ] \\\\"}';
const LINE = `{"stream":"s","type":"t","data":${DATA}}`;
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');

async function store() {
  const service = await serviceOfTest();
  const client = service.client();
  /** Sends the input in chunks of 7 bytes, which end anywhere. */
  const run = (input: string | Buffer, ...args: string[]): ReturnType<typeof runInProcess> => {
    const bytes = Buffer.from(input);
    const chunks = Array.from({ length: Math.ceil(bytes.length / 7) }, (_, n) => bytes.subarray(7 * n, 7 * n + 7));
    return runInProcess([...(args.length > 0 ? args : ['import', '-']), '--address', service.address], chunks);
  };
  return { client, run, texts: () => Array.fromAsync(client.readAll(), (event) => event.text()) };
}

describe('the input of an import', () => {
  const all = Array.from({ length: 40 }, () => LINE);
  it.each([
    ['gzip', gzipSync(all.join('\n'))],
    ['joined gzip files', Buffer.concat(all.map((line) => gzipSync(`${line}\n`)))],
    ['an array on one line', `[${all.join()}]`],
    ['an indented array with a byte order mark', `\ufeff[\r\n  ${all.join(',\r\n  ')}\r\n]\r\n`],
    ['indented objects', all.map((line) => line.replace('{', '{\n  ')).join('\n')],
    ['lines that end with CR', all.join('\r')],
    ['an array in gzip', gzipSync(`[${all.join()}]`)],
    ['UTF-16', utf16(all.join('\r\n'))],
    ['an array in big-endian UTF-16', utf16(`[${all.join()}]`).swap16()],
  ])('may be %s', async (_, input) => {
    const { run, texts } = await store();
    expect(await run(input)).toMatchObject({ code: 0 });
    expect((await run(input)).stdout).toContain('40 of them already existed');
    expect(await texts()).toEqual(all.map(() => DATA));
  });

  it.each([
    ['line 1: not valid JSON', `// orders, payments\n${LINE}`, 0],
    ['a ZIP archive', 'PK\x03\x04', 0],
    ['gzip data is incomplete', gzipSync(LINE).subarray(0, 30), 0],
    ['not valid UTF-16', utf16(LINE).subarray(0, 9), 0],
    ['element 2: the input ends early', `[${LINE},`, 0],
    ['element 2: not a JSON object', `[${LINE},7]`, 0],
    ['element 2: "type" is missing', `[${LINE},{"stream":"s"},${LINE}]`, 1],
  ])('is refused with "%s"', async (message, input, imported) => {
    const { run, texts } = await store();
    const { code, stderr } = await run(input);
    expect([code, stderr]).toEqual([1, expect.stringContaining(message)]);
    expect(await texts()).toHaveLength(imported);
  });

  it('has the same ids whether the file is packed or not', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'graveyar-packed-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, 'events.gz'), gzipSync(LINE));
    const { run, texts } = await store();
    await run(LINE, 'import', '-', '--name', 'events');
    expect((await run('', 'import', join(directory, 'events.gz'))).stdout).toContain('1 of them already existed');
    expect(await texts()).toHaveLength(1);
  });
});

describe('an import into a store with events', () => {
  const lines = [1, 2, 3].map((data) => `{"stream":"s","type":"t","data":${data}}`);
  /** What release 5c81a1b derived for these lines, after an empty one. */
  const FORMER_IDS = [
    'd195f757-bcec-848e-8606-8e6ee7ef65a4',
    '86c99b09-e608-8daa-8212-e28926e0ee66',
    '5b26f18e-b8c1-886c-bc60-0bbdc375b687',
  ];

  it.each([1, 2, 3])('completes one of the first release that had stored %i events', async (count) => {
    const { client, run, texts } = await store();
    await client.append(
      's',
      FORMER_IDS.slice(0, count).map((id, at) => ({ id, type: 't', data: at + 1 })),
    );
    for (const duplicates of [count, 3]) {
      expect((await run(`\n${lines.join('\n')}`)).stdout).toContain(`${duplicates} of them already existed`);
    }
    expect(await texts()).toEqual(['1', '2', '3']);
  });

  it('does not destroy them with a tombstone', async () => {
    const { client, run, texts } = await store();
    await run(LINE);
    const { code, stderr } = await run('{"stream":"s","streamMetadata":{"acl":{"read":[]}},"tombstone":true}');
    expect([code, stderr]).toEqual([9, expect.stringContaining('line 1: stream "s" is tombstoned in the file')]);
    expect([await texts(), (await client.streamMetadata('s')).revision]).toEqual([[DATA], null]);
  });

  it('does not erase their content', async () => {
    const { client, run, texts } = await store();
    await run(LINE);
    const [event] = await client.readAll().toArray();
    expect((await run(JSON.stringify({ stream: 's', type: 't', id: event?.id, erased: true }))).code).toBe(0);
    expect(await texts()).toEqual([DATA]);
  });
});

it('sets, shows and removes the lists of an ACL, and keeps the other metadata', async () => {
  const { client, run } = await store();
  const stream = (...args: string[]): ReturnType<typeof run> => run('', 'stream', ...args);
  await stream('set', 's', '--max-count', '5', '--custom', DATA, '--yes');
  await stream('set', 's', '--acl-read', 'ann, bob', '--acl-read', '["CN=x,O=y"]', '--acl-metadata-write', '[]');
  await stream('set', 's', '--acl-write', '$all');
  const acl = { read: ['ann', 'bob', 'CN=x,O=y'], write: ['$all'], metadataWrite: [] };
  expect((await client.streamMetadata('s')).metadata).toMatchObject({ maxCount: 5, acl });
  expect((await stream('show', 's')).stdout.split('\n').slice(4)).toEqual([
    'acl        read: ann, bob, "CN=x,O=y"',
    'acl        write: $all',
    'acl        metadata-write: (only administrators)',
    `custom     ${DATA}`,
    '',
  ]);
  expect((await stream('set', 's', '--acl-read', '')).code).toBe(2);
  await stream('set', 's', '--acl-read', 'none', '--acl-write', 'none', '--acl-metadata-write', 'none');
  expect(Object.keys((await client.streamMetadata('s')).metadata)).toEqual(['maxCount', 'custom']);
});
