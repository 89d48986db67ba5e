// Input that is wrong by mistake or habit: commands accept it if it is unambiguous, and otherwise
// reject it with a reason.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { graveyarArguments } from '../../support/processes/server-process.ts';

const directory = mkdtempSync(join(tmpdir(), 'graveyar-input-'));
let service: GrpcService;
beforeAll(async () => {
  service = await startService();
});
afterAll(async () => {
  await service.stop();
  rmSync(directory, { recursive: true });
});

function file(name: string, content: string | Buffer): string {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
}

async function graveyar(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const interrupted = new AbortController().signal;
  const stdin = Readable.from([]);
  const output = Promise.all([text(stdout), text(stderr)]);
  const code = await runProgram(args, { stdin, stdout, stderr, environment: {}, clock: systemClock, interrupted });
  stdout.end();
  stderr.end();
  const [out, err] = await output;
  return { code, out, err };
}

const append = (stream: string, ...flags: string[]): ReturnType<typeof graveyar> =>
  graveyar('append', stream, '--type', 't', '--address', service.address, ...flags);

describe('the data of an event', () => {
  it('can come from a file with @, and so can the metadata', async () => {
    const data = file('data.json', '{"total": 10}');
    const metadata = file('metadata.json', '{"user":"ann"}');
    expect(await append('file', '--data', `@${data}`, '--metadata', `@${metadata}`)).toMatchObject({ code: 0 });
    const [event] = await service.client().readStream('file').toArray();
    expect([event?.text(), event?.contentType, event?.metadataJson()]).toEqual([
      '{"total": 10}',
      'application/json',
      { user: 'ann' },
    ]);
    const missing = await append('file', '--data', '@nowhere.json');
    expect(missing).toMatchObject({ code: 2 });
    expect(missing.err).toContain('--data: cannot read the file: ENOENT');
  });

  it.each(['{"total":10', '{total:10}', '[1,', '"half'])('is rejected if it is broken JSON: %s', async (data) => {
    const refused = await append('broken', '--data', data);
    expect(refused).toMatchObject({ code: 2 });
    expect(refused.err).toMatch(/^graveyar: --data: looks like JSON but is invalid: .*--content-type text\/plain/);
    expect(await append(`text ${data}`, '--data', data, '--content-type', 'text/plain')).toMatchObject({ code: 0 });
  });
});

describe('an error of the server', () => {
  it('names the flag that caused it', async () => {
    const refused = await graveyar('append', 's', '--type', '', '--address', service.address);
    expect(refused).toMatchObject({
      code: 2,
      err: expect.stringMatching(/^graveyar: --type: must not be empty/) as string,
    });
    expect((await append('s', '--tag', 'a', '--tag', 'a')).err).toMatch(/^graveyar: --tag: is a duplicate/);
    expect((await append('')).err).toMatch(/^graveyar: <stream>: must not be empty/);
  });

  it('is not reported as an internal error when the server lacks a method', async () => {
    const refused = await graveyar('cluster', 'members', '--address', service.address);
    expect(refused).toMatchObject({ code: 1, err: expect.stringMatching(/^graveyar: .*not implement.*\n$/) as string });
  });
});

describe('an invalid duration', () => {
  it('is reported, also when it is an argument instead of a flag', async () => {
    const refused = await graveyar('cluster', 'invite', '5x', '--address', service.address);
    expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('"5x" is not a duration') as string });
  });
});

describe('a closed standard error', () => {
  it('does not fail a command that has a hint', async () => {
    const stderr = new Writable({
      write(_chunk, _encoding, done) {
        done(new Error('write EPIPE'));
      },
    }).on('error', () => undefined);
    const interrupted = new AbortController().signal;
    const terminal = { stdin: Readable.from([]), stdout: new PassThrough(), stderr, environment: {}, interrupted };
    const args = ['streams', '--limit', '0', '--address', service.address];
    expect(await runProgram(args, { ...terminal, clock: systemClock })).toBe(0);
  });
});

describe('control characters', () => {
  it('are escaped in results, JSON and errors', async () => {
    const [name, shown] = ['a\u202eb', 'a\\u202eb'];
    const run = (...args: string[]): ReturnType<typeof graveyar> => graveyar(...args, '--address', service.address);
    expect((await run('read', name)).err).toContain(shown);
    const custom = JSON.stringify({ note: '\u009b2K' });
    expect((await run('stream', 'set', name, '--custom', custom)).out).toContain(shown);
    expect((await run('stream', 'show', name)).out).toContain('\\u009b2K');
    const { out } = await run('stream', 'show', name, '--json');
    expect(out).toContain(shown);
    expect(JSON.parse(out)).toMatchObject({ stream: name });
  });
});

describe('a time', () => {
  it.each(['1', '01/02/2026', '2026-02-30', 'yesterday'])('%s is invalid', async (time) => {
    const refused = await graveyar('read', '--all', '--from-time', time, '--address', service.address);
    expect(refused).toMatchObject({ code: 2 });
    expect(refused.err).toContain(`--from-time: "${time}" is not a time like 2026-01-31`);
  });

  it.each(['2026-02-28', '2026-02-28 10:00', '2026-02-28T10:00Z', '2026-02-28T10:00:00.5+01:00'])(
    '%s is valid',
    async (time) => {
      const read = await graveyar('read', '--all', '--from-time', time, '--address', service.address);
      expect(read).toMatchObject({ code: 0, err: '' });
    },
  );
});

describe('an invalid address', () => {
  it('is rejected with the name of its flag', async () => {
    const refused = await graveyar('read', 's', '--address', 'a:1,http://b:4000');
    expect(refused).toMatchObject({ code: 2 });
    expect(refused.err).toMatch(/^graveyar: --address: "http:\/\/b:4000" is not an address; allowed: host:port/);
  });
});

describe('a file with a byte order mark', () => {
  it.each(['utf8', 'utf16le'] as const)('works as a configuration file: %s', async (encoding) => {
    const config = file('graveyar.json', Buffer.from('\ufeff{"port": 5000}\r\n', encoding));
    const printed = await graveyar('serve', '--config', config, '--print-config');
    expect(printed).toMatchObject({ code: 0 });
    expect(JSON.parse(printed.out)).toMatchObject({ port: 5000 });
  });

  it.each(['utf8', 'utf16le'] as const)(
    'is appended as JSON, unless it has another content type: %s',
    async (encoding) => {
      const bytes = Buffer.from('\ufeff{"n":1}', encoding);
      const path = `@${file('marked.json', bytes)}`;
      expect(await append(encoding, '--data', path, '--metadata', path)).toMatchObject({ code: 0 });
      await append(encoding, '--data', path, '--content-type', 'application/octet-stream');
      const [json, raw] = await service.client().readStream(encoding).toArray();
      expect([json?.contentType, json?.json(), json?.metadataJson()]).toEqual(['application/json', { n: 1 }, { n: 1 }]);
      expect(Buffer.from(raw?.data ?? [])).toEqual(bytes);
    },
  );

  it('can be imported', async () => {
    const events = file('events.ndjson', '\ufeff{"stream":"marked","type":"t"}\r\n');
    expect(await graveyar('import', events, '--address', service.address)).toMatchObject({ code: 0 });
    expect(await service.client().readStream('marked').toArray()).toHaveLength(1);
  });
});

describe('a data directory that this user may not read', () => {
  it('is reported as unreadable, not as missing', () => {
    chmodSync(file('identity.json', '{}'), 0);
    // Root can read every file unless it gives up these capabilities.
    const withoutRights =
      process.getuid?.() === 0
        ? [
            'setpriv',
            '--bounding-set',
            '-dac_override,-dac_read_search',
            '--inh-caps',
            '-dac_override,-dac_read_search',
          ]
        : ['env'];
    const [command = '', ...args] = [...withoutRights, process.execPath, ...graveyarArguments('check', directory)];
    const refused = spawnSync(command, args, { encoding: 'utf8', timeout: 60_000 });
    expect(refused).toMatchObject({ status: 6 });
    expect(refused.stderr).toContain('permission denied; run this as the user of the server');
  });
});
