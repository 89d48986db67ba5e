// Edge cases of input and output: binary data, incompatible flags, interruptions, a full disk.
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { ReadConsistency } from '../../../src/pipeline/event-pipeline.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';
import { runCommand } from '../../support/processes/run-command.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { CommandResult, ServerProcess } from '../../support/processes/server-process.ts';

let scratch: string;
let server: ServerProcess;

beforeAll(async () => {
  scratch = mkdtempSync(join(tmpdir(), 'graveyar-cli-'));
  server = await startServerProcess({ dataDirectory: join(scratch, 'data') });
});
afterAll(async () => {
  await server.stop();
  rmSync(scratch, { recursive: true, force: true });
});

function graveyar(args: readonly string[], input: string | Uint8Array = ''): Promise<CommandResult> {
  return runCommand(args, { GRAVEYAR_ADDRESS: server.address }, input);
}

describe('data from standard input', () => {
  it('is stored byte for byte, with the detected content type', async () => {
    const cases = [
      [Buffer.from('{"a": 1}'), 'application/json', { data: { a: 1 } }],
      [Buffer.from('grüße\n'), 'text/plain', { dataText: 'grüße\n' }],
      [Buffer.from('ff00fe80', 'hex'), 'application/octet-stream', { dataBase64: '/wD+gA==' }],
    ] as const;
    for (const [index, [bytes, contentType, shown]] of cases.entries()) {
      const stream = `stdin-${index}`;
      expect((await graveyar(['append', stream, '--type', 't', '--data', '-'], bytes)).code).toBe(0);
      const { stdout } = await graveyar(['read', stream, '--json']);
      expect(JSON.parse(stdout)).toMatchObject({ contentType, ...shown });
    }
  });

  it('is rejected as events when it is not UTF-8', async () => {
    const input = Buffer.concat([
      Buffer.from('{"type":"t","dataText":"'),
      Buffer.from('ff', 'hex'),
      Buffer.from('"}\n'),
    ]);
    const refused = await graveyar(['append', 'stdin-bad'], input);
    expect([refused.code, refused.stderr]).toEqual([2, 'graveyar: standard input is not valid UTF-8\n']);
    expect((await graveyar(['read', 'stdin-bad'])).code).toBe(10);
  });
});

describe('a truncated list', () => {
  it('is announced, a complete one is not', async () => {
    for (const stream of ['cut-1', 'cut-2']) await graveyar(['append', stream, '--type', 't']);
    const cut = await graveyar(['streams', '--prefix', 'cut-', '--limit', '1', '--json']);
    expect([cut.stdout.split('\n').length, cut.stderr]).toEqual([2, 'there are more streams: --all lists them\n']);
    for (const more of [['--limit', '2'], ['--all'], []]) {
      const whole = await graveyar(['streams', '--prefix', 'cut-', '--json', ...more]);
      expect([whole.stdout.split('\n').length, whole.stderr]).toEqual([3, '']);
    }
  });
});

describe('flags that would have no effect', () => {
  it.each([
    [['append', 's', '--data', '1'], '--data needs --type'],
    [['append', 's', '--tag', 'a'], '--tag needs --type'],
    [['read', 's', '--from-time', '2026-01-01T00:00:00Z'], '--from-time cannot be combined with a stream'],
    [['read', 's', '--local', '--at-least', '0'], '--local and --at-least cannot be combined'],
  ])('are rejected: %j', async (args, message) => {
    const refused = await graveyar(args, '{"type":"t"}\n');
    expect([refused.code, refused.stderr]).toEqual([2, `graveyar: ${message}\n`]);
  });
});

describe('the consistency of a read', () => {
  it.each([
    [[], { kind: 'linearizable' }],
    [['--local'], { kind: 'local' }],
    [['--at-least', '0'], { kind: 'at-least', position: 0 }],
    [['--at-least', '41'], { kind: 'at-least', position: 41 }],
  ])('is sent to the server: %j', async (flags, expected) => {
    const asked: unknown[] = [];
    async function* nothing(read: { readonly consistency: ReadConsistency }): AsyncGenerator<never> {
      asked.push(read.consistency);
      await Promise.resolve();
    }
    const service = await startService({ pipeline: scriptedPipeline({ readStream: nothing, readAll: nothing }) });
    onTestFinished(() => service.stop());
    for (const what of ['s', '--all']) {
      const terminal = {
        stdin: Readable.from([]),
        stdout: new PassThrough(),
        stderr: new PassThrough(),
        environment: {},
      };
      const interrupted = new AbortController().signal;
      const args = ['read', what, ...flags, '--address', service.address];
      expect(await runProgram(args, { ...terminal, clock: systemClock, interrupted })).toBe(0);
    }
    expect(asked).toEqual([expected, expected]);
  });
});

describe('an interruption', () => {
  /**
   * Runs the command against an address without a server and interrupts it while it tries to
   * connect.
   */
  async function interrupted(signal: NodeJS.Signals, args: readonly string[]): Promise<[number, string]> {
    const controller = new AbortController();
    const stderr = new PassThrough();
    const code = runProgram([...args, '--address', '127.0.0.1:1'], {
      stdin: Readable.from(['{"stream":"s","type":"t"}\n']),
      stdout: new PassThrough(),
      stderr,
      environment: {},
      clock: systemClock,
      interrupted: controller.signal,
    });
    controller.abort(signal);
    const ended = await code;
    stderr.end();
    return [ended, await text(stderr)];
  }

  it.each([
    ['SIGINT', 130],
    ['SIGTERM', 143],
    ['SIGHUP', 129],
  ] as const)('by %s gives exit code %i and no stack trace', async (signal, code) => {
    const events = [['append', 's', '--type', 't'], ['read', 's'], ['streams'], ['export', '-']];
    const members = [['watch'], ['members'], ['remove', 'a'], ['rejoin', 'a']].map((args) => ['cluster', ...args]);
    const access = ['users', 'roles', 'tokens'].map((command) => [command, 'list']);
    for (const args of [...events, ...members, ...access]) {
      expect(await interrupted(signal, args)).toEqual([code, 'graveyar: interrupted\n']);
    }
  });

  it('ends tail with exit code 0', async () => {
    expect(await interrupted('SIGINT', ['tail'])).toEqual([0, '']);
  });
});

describe('an unwritable output', () => {
  const itOnLinux = (name: string, test: () => Promise<void>): void => {
    if (process.platform === 'linux') it(name, test);
  };

  itOnLinux('makes an export fail with a message and the exit code for disk errors', async () => {
    expect((await graveyar(['append', 'full', '--type', 't'])).code).toBe(0);
    const full = await graveyar(['export', '/dev/full', '--resume']);
    expect(full.code).toBe(6);
    expect(full.stderr).toMatch(/^graveyar: cannot write \/dev\/full: ENOSPC[^\n]*\n$/);
  });

  itOnLinux('makes an export fail in the middle too', async () => {
    const lines = Array.from({ length: 2000 }, (_, n) =>
      JSON.stringify({ stream: 'much', type: 't', data: { n, filling: 'x'.repeat(2000) } }),
    );
    expect((await graveyar(['import', '-'], `${lines.join('\n')}\n`)).code).toBe(0);
    const full = await graveyar(['export', '/dev/full', '--resume']);
    expect([full.code, full.stderr.split('\n').length]).toEqual([6, 2]);
  });

  it('is not created when a flag is invalid', async () => {
    const file = join(scratch, 'none');
    expect((await graveyar(['export', file, '--metadata', 'a'])).code).toBe(2);
    expect(existsSync(file)).toBe(false);
  });

  it('is not created when no server answers', async () => {
    const file = join(scratch, 'unanswered');
    const failed = await graveyar(['export', file, '--timeout', '100ms', '--address', '127.0.0.1:1']);
    expect([failed.code, existsSync(file)]).toEqual([8, false]);
  });

  it('is not overwritten if it exists', async () => {
    const file = join(scratch, 'there');
    writeFileSync(file, '');
    expect((await graveyar(['export', file])).code).toBe(2);
  });
});

it.each([
  ['named.ndjson.gz', true],
  ['named.gz.ndjson', false],
])('an export to %s says that it is not compressed: %s', async (name, says) => {
  const { code, stderr } = await graveyar(['export', join(scratch, name)]);
  expect([code, stderr.includes('note: the file is not compressed')]).toEqual([0, says]);
});

describe('export --resume', () => {
  it.each([
    ['no newline at all', 'my notes'],
    ['one line of JSON and no newline', '{"stream":"s","type":"t","position":0,"revision":0}'],
    ['other lines', 'one\ntwo\nthree'],
    ['events that export did not write', '{"stream":"s","type":"t"}\n{"stream":"s"'],
    ['JSON with a position', '{"position":3}\n'],
  ])('does not change a file with %s', async (_, contents) => {
    const file = join(scratch, 'not-an-export');
    writeFileSync(file, contents);
    const refused = await graveyar(['export', file, '--resume']);
    expect(refused.code).toBe(2);
    expect(refused.stderr).toMatch(/^graveyar: --resume: the file is not an interrupted export: [^\n]*\n$/);
    expect(readFileSync(file, 'utf8')).toBe(contents);
  });

  it('does not change an export that is followed by other text', async () => {
    await graveyar(['append', 'resumed', '--type', 't']);
    const file = join(scratch, 'export-and-more');
    expect((await graveyar(['export', file])).code).toBe(0);
    const exported = readFileSync(file, 'utf8');
    writeFileSync(file, `${exported}my notes`);
    expect((await graveyar(['export', file, '--resume'])).code).toBe(2);
    expect(readFileSync(file, 'utf8')).toBe(`${exported}my notes`);
  });

  it('does not continue an export of another store', async () => {
    await graveyar(['append', 'resumed', '--type', 't']);
    const file = join(scratch, 'other-store');
    expect((await graveyar(['export', file])).code).toBe(0);
    const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
    const { id } = JSON.parse(lines.at(-1) ?? '') as { id: string };
    const contents = `${lines.join('\n').replace(id, randomUUID())}\n`;
    writeFileSync(file, contents);
    const refused = await graveyar(['export', file, '--resume']);
    expect([refused.code, refused.stderr]).toEqual([9, expect.stringContaining('was exported from another store')]);
    expect(readFileSync(file, 'utf8')).toBe(contents);
  });

  it('replaces only an incomplete last line, and accepts an empty file', { timeout: 120_000 }, async () => {
    for (const type of ['t', 'u']) await graveyar(['append', 'resumed', '--type', type]);
    const file = join(scratch, 'torn');
    expect((await graveyar(['export', file, '--stream-prefix', 'resumed'])).code).toBe(0);
    const exported = readFileSync(file, 'utf8');
    const last = exported.lastIndexOf('\n', exported.length - 2) + 1;
    for (const end of [exported.length, exported.length - 1, last + 20, last + 1, last, 0]) {
      writeFileSync(file, exported.slice(0, end));
      expect((await graveyar(['export', file, '--stream-prefix', 'resumed', '--resume'])).code).toBe(0);
      expect(readFileSync(file, 'utf8')).toBe(exported);
    }
  });
});
