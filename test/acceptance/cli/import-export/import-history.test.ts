// `graveyar import` keeps the order of its input whatever goes wrong, and changes no time silently.
import { writeFileSync } from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../../src/cli/program.ts';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import type { AppendResult, Sequence } from '../../../../src/domain/append.ts';
import { StoreError } from '../../../../src/domain/errors.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { importInto } from '../../../support/client/import-into.ts';
import { eventId, part } from '../../../support/events.ts';
import { eventually } from '../../../support/eventually.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { runs, TEST_SEED } from '../../../support/runs.ts';
import { ADMIN, startSecured } from '../../../support/security/secured-service.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

type Run = (append: Sequence) => Promise<readonly AppendResult[]>;

/** A server whose sequences pass through `disturb`. */
async function disturbed(disturb: (append: Sequence, run: Run) => ReturnType<Run>) {
  const pipeline = createPipeline(await MemoryStore.open());
  onTestFinished(() => pipeline.stop());
  const appendSequence: typeof pipeline.appendSequence = (asked, signal) =>
    disturb(asked, (one) => pipeline.appendSequence(one, signal));
  return serviceOfTest({ pipeline: { ...pipeline, appendSequence } });
}

const fileOf = (lines: readonly object[]): string =>
  lines.map((line) => JSON.stringify({ stream: 's', type: 't', ...line })).join('\n');
const mixed = (length: number) => Array.from({ length }, (_, data) => ({ stream: `s${(data >> 1) % 7}`, data }));
const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);
const numbers = (client: GraveyarClient) => Array.fromAsync(client.readAll(), (event) => Number(event.text()));
const days = (client: GraveyarClient) =>
  Array.fromAsync(client.readAll(), ({ createdAt }) => new Date(createdAt / 1000).toISOString().slice(0, 10));
const dated = (...dates: string[]): string => fileOf(dates.map((date) => ({ createdAt: `${date}T00:00:00Z` })));

describe('the order', () => {
  it('survives an export, and an import with interruptions, failures and other writers', async () => {
    const history = fc.array(fc.tuple(fc.nat(5), fc.integer({ min: 1, max: 3 })), { maxLength: 40, size: 'max' });
    const faults = fc.array(fc.tuple(fc.constantFrom('lost', 'overload', 'writer'), fc.nat(10)), { maxLength: 4 });
    const cuts = fc.array(fc.nat(100), { maxLength: 3 });
    const property = fc.property(history, faults, cuts, fc.boolean(), async (appends, planned, percents, keep) => {
      const source = await serviceOfTest();
      await using session = source.client().session();
      await Promise.all(
        appends.map(([n, count]) =>
          session.append(
            `s${n}`,
            upTo(count).map((data) => ({ type: 't', data })),
          ),
        ),
      );
      const left = [...planned];
      const target = await disturbed(async (append, run) => {
        const [fault, count = Infinity] = left.pop() ?? [];
        if (fault === 'overload') throw new StoreError('OVERLOADED', 'full', { queue: 'appends', limit: 1 });
        if (fault === 'writer' && !keep) await run({ streams: [part('s0', [left.length])] });
        const results = await run({ ...append, streams: append.streams.slice(0, count + 1) });
        if (fault === 'lost') throw new StoreError('OUTCOME_UNKNOWN', 'lost', { reason: 'failover' });
        return results;
      });
      const { stdout: file } = await runInProcess(['export', '-', '--address', source.address]);
      const flags = keep ? ['--keep-times'] : [];
      for (const percent of percents) await importInto(target, file.slice(0, (file.length * percent) / 100), ...flags);
      expect(await importInto(target, file, ...flags)).toMatchObject({ code: 0 });
      const content = async (client: GraveyarClient) =>
        (await client.readAll().toArray())
          .filter(({ id }) => file.includes(id))
          .map((event) => [event.streamId, event.id, event.text(), keep && event.createdAt]);
      expect(await content(target.client())).toEqual(await content(source.client()));
    });
    const seed = TEST_SEED;
    console.log(`TEST_SEED=${seed}`);
    await fc.assert(property, { seed, numRuns: runs(15), endOnFailure: true });
  });

  it.each([{ stream: 'closed' }, { typ: 1 }, { id: 5 }])('holds when %j stops it and is deleted', async (bad) => {
    const target = await serviceOfTest();
    await target.client().deleteStream('closed', { tombstone: true });
    const lines: object[] = mixed(1100);
    const { stderr } = await importInto(target, fileOf(lines.toSpliced(777, 0, bad)));
    expect(stderr).toMatch(/line 778: .*\n777 events of the file are in the store; .*twice, if the file's name/);
    expect((await importInto(target, fileOf(lines), '--dry-run')).stdout).toContain('1,100 valid events, 777 of them');
    expect(await numbers(target.client())).toEqual(upTo(777));
    expect((await importInto(target, fileOf(lines))).stdout).toContain('777 of them already existed');
    expect(await numbers(target.client())).toEqual(upTo(1100));
  });

  it.each([
    [1000, mixed(2500)],
    [2, upTo(5).map(() => ({ dataText: 'x'.repeat(512 * 1024) }))],
    [1, upTo(5).map(() => ({ dataText: 'x'.repeat(512 * 1024 + 1) }))],
  ])('holds when a signal stops it after a batch of %i', async (count, lines) => {
    const stop = new AbortController();
    const target = await disturbed((append, run) => run(append).finally(() => stop.abort()));
    const args = ['import', '-', '--address', target.address];
    const { stderr } = await runInProcess(args, [Buffer.from(fileOf(lines))], {}, undefined, stop.signal);
    expect(stderr).toContain('interrupted');
    expect(await numbers(target.client())).toHaveLength(count);
  });

  it('holds when a signal stops it within a batch, of which the server takes one append at a time', async () => {
    const stop = new AbortController();
    const target = await disturbed((append, run) =>
      run({ ...append, streams: append.streams.slice(0, 1) }).finally(() => stop.abort()),
    );
    const args = ['import', '-', '--address', target.address];
    const { stderr } = await runInProcess(args, [Buffer.from(fileOf(mixed(6)))], {}, undefined, stop.signal);
    expect(stderr).toContain('interrupted\n2 events of the file are in the store');
    expect(await numbers(target.client())).toEqual([0, 1]);
  });

  it('cannot hold when the store is replaced meanwhile, so the import fails', async () => {
    const former = createPipeline(await MemoryStore.open());
    onTestFinished(() => former.stop());
    let calls = 0;
    const target = await disturbed((append, run) =>
      calls++ === 0
        ? former.appendSequence({ ...append, streams: append.streams.slice(0, 1) }, new AbortController().signal)
        : run(append),
    );
    const { code, stderr } = await importInto(target, fileOf([{ stream: 'a' }, { stream: 'b' }]));
    expect(code).toBe(9);
    expect(stderr).toMatch(/restored or replaced.*into a new store\n$/);
  });

  it('keeps equal lines of files with different names', async () => {
    const target = await serviceOfTest();
    for (const name of ['monday', 'tuesday', 'monday']) await importInto(target, fileOf([{}, {}]), '--name', name);
    expect(await numbers(target.client())).toHaveLength(4);
  });

  it('takes a repeated line once, and refuses one id for two events', async () => {
    const target = await serviceOfTest();
    const line = { id: eventId(1), data: 1 };
    const { stderr } = await importInto(target, fileOf([line, line, { ...line, data: 2 }]));
    expect(stderr).toContain('line 3: line 1 has a different event with the same "id"');
    expect(await numbers(target.client())).toEqual([1]);
  });
});

it.each(['import -', 'append s', 'append s --type t --data -'])(
  'a signal ends %s on a silent pipe',
  async (command) => {
    const target = await serviceOfTest();
    const stop = new AbortController();
    const stdin = new Readable({ read: () => stop.abort('SIGTERM') });
    const code = await runProgram([...command.split(' '), '--address', target.address], {
      stdin,
      stdout: new PassThrough(),
      stderr: new PassThrough(),
      environment: {},
      clock: systemClock,
      interrupted: stop.signal,
    });
    // An open pipe would keep the process alive.
    expect([code, stdin.destroyed]).toEqual([143, true]);
  },
);

describe('the times', () => {
  const file = dated('2020-01-01', '2020-01-11', '2020-01-03', '2020-01-04', '2020-02-01');

  it('that change are reported with their cause, and can stay in the metadata', async () => {
    const target = await serviceOfTest();
    const { stdout } = await importInto(target, file, '--keep-times', '--original-times');
    expect(stdout).toMatch(/2 times changed.*\n {2}line 2 .* the time of 2 events by up to 8 days/);
    expect(await days(target.client())).toEqual(['2020-01-01', '2020-01-11', '2020-01-11', '2020-01-11', '2020-02-01']);
    const [third] = await target.client().readAll({ from: 2 }).toArray();
    expect(Buffer.from(third?.metadata ?? []).toString()).toBe('{"originalCreatedAt":"2020-01-03T00:00:00.000Z"}');
    expect((await importInto(target, dated('2190-01-01'), '--keep-times', '--original-times')).stdout).toMatch(
      /line 1 .* in the future by this machine's clock/,
    );
  });

  describe.each(['JSON', 'CSV'])('in piped %s', (format) => {
    const inputOf = (...times: string[]): string =>
      format === 'CSV'
        ? `stream,type,createdAt\n${times.map((time) => `s,t,${time}\n`).join('')}`
        : `\n${fileOf(times.map((createdAt) => ({ createdAt })))}`;

    it.each([
      ['2020-01-01T11:00:00Z', 0],
      ['2020-01-01T10:59:59.999999Z', 1],
    ])('may go back from noon by at most an hour: %s', async (time, code) => {
      const [target, input] = [await serviceOfTest(), inputOf('2020-01-01T12:00:00Z', time)];
      expect(await importInto(target, input, '--keep-times', '--dry-run')).toMatchObject({ code });
      const run = await importInto(target, input, '--keep-times');
      expect([run.code, /line 3: .*more than an hour before that of line 2/.test(run.stderr)]).toEqual([
        code,
        code === 1,
      ]);
      expect(await days(target.client())).toHaveLength(code === 0 ? 2 : 0);
    });

    it.each([
      [59, 0],
      [70, 1],
    ])('may be at most an hour in the future: %i minutes', async (minutes, code) => {
      const input = inputOf(new Date(Date.now() + minutes * 60_000).toISOString());
      const run = await importInto(await serviceOfTest(), input, '--keep-times');
      expect([run.code, run.stderr.includes('more than an hour in the future')]).toEqual([code, code === 1]);
    });
  });

  it('may go back in joined exports that repeat events', async () => {
    const target = await serviceOfTest();
    const lines = [0, 1, 0, 1, 2].map((n) => ({ id: eventId(n), revision: n, createdAt: `202${n}-01-01T00:00:00Z` }));
    expect(await importInto(target, fileOf(lines), '--keep-times')).toMatchObject({ code: 0 });
    expect(await days(target.client())).toEqual(['2020-01-01', '2021-01-01', '2022-01-01']);
  });

  it.each([
    ['a time', 's,t,2000,2019-01-01T00:00:00Z', ['--keep-times']],
    ['a revision', 's,t,7,2020-01-01T00:00:00Z', []],
  ])('are checked with the revisions before a file is written: %s goes back', async (_, last, flags) => {
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    const target = await serviceOfTest();
    const rows = upTo(2000).map((n) => `s,t,${Math.max(n, 1)},2020-01-01T00:00:00Z\n`);
    writeFileSync(`${path}/file`, `stream,type,revision,createdAt\n${rows.join('')}${last}\n`);
    const { code, stderr } = await runInProcess(['import', `${path}/file`, '--address', target.address, ...flags]);
    expect([code, stderr]).toEqual([1, expect.stringContaining('line 2002: ')]);
    expect(await days(target.client())).toEqual([]);
  });

  it.each(['09:15:30-00:44:30', '10:44:30+00:44:30'])('may have an offset with seconds: %s', async (time) => {
    const target = await serviceOfTest();
    await importInto(target, fileOf([{ createdAt: `1971-01-01 ${time}` }]), '--keep-times');
    expect(await target.client().readAll().toArray()).toMatchObject([{ createdAt: Date.UTC(1971, 0, 1, 10) * 1000 }]);
  });

  it('are ignored by a plain import, which says so once', async () => {
    expect((await importInto(await serviceOfTest(), file)).stderr.match(/times in the file are ignored/g)).toHaveLength(
      1,
    );
  });

  it('stop an import when another writer comes in between', async () => {
    const target = await disturbed(async (append, run) => {
      const results = await run({ ...append, streams: append.streams.slice(0, 1) });
      return run({ streams: [part('other', [1])] }).then(() => results);
    });
    const { stderr } = await importInto(target, dated('2020-01-01', '2020-01-02'), '--keep-times');
    expect(stderr).toMatch(/line 2: .*newest event/);
    expect(await target.client().readStream('s').toArray()).toHaveLength(1);
  });

  it.each([true, false])(
    'are kept on a secured store, or nothing is written: awaitsImport is %s',
    async (awaitsImport) => {
      const target = await startSecured({}, {}, { awaitsImport });
      await target.as().access.setUser('ann', { password: ADMIN.password, roles: ['writer'] });
      for (const flags of [['admin', '--dry-run'], ['ann'], ['admin']]) {
        const args = ['import', '-', '--keep-times', '--address', target.address, '--username', ...flags];
        const run = await runInProcess(args, [Buffer.from(dated('2020-01-01'))], { GRAVEYAR_PASSWORD: ADMIN.password });
        expect([run.code === 0, (run.stdout + run.stderr).includes('--await-import')]).toEqual([
          awaitsImport,
          !awaitsImport,
        ]);
      }
      expect(await days(target.as())).toEqual(awaitsImport ? ['2020-01-01'] : []);
    },
  );
});

it.each([[[]], [['--ignore-other-columns']]])(
  'a dry run with %j names every refused line, and writes nothing',
  async (flags) => {
    const target = await serviceOfTest();
    await target.client().deleteStream('closed', { tombstone: true });
    const file = `${fileOf([{}, { type: '' }, { stream: 'closed' }, { type: '\xff' }])}\nwrong\n{"stream":"s","streamMetadata":{}}\n${fileOf([{}])}`;
    const { code, stdout } = await importInto(target, Buffer.from(file, 'latin1'), '--dry-run', ...flags);
    expect([code, stdout.match(/^line \d/gm)?.sort()]).toEqual([1, ['line 2', 'line 3', 'line 4', 'line 5']]);
    expect(stdout).toContain('2 valid events');
    expect(await target.client().readAll({ includeSystem: true }).toArray()).toHaveLength(1);
  },
);

describe('a table', () => {
  const HEADER = ['stream', 'kind', 'id', 'data', 'tags'];
  const ROWS = upTo(40).map((n) => ['ü', 't', `90071992547409${n + 60}`, '"{""a"":\r\n""\\n;,""} "', '"{a,""b c""}"']);
  const csv = (delimiter: string, end: string): string => [HEADER, ...ROWS].map((row) => row.join(delimiter)).join(end);

  it.each([
    ['semicolons, a byte order mark and CRLF', `\ufeff${csv(';', '\r\n')}`],
    ['empty rows', `\n,,,,\n${csv(',', '\n\n,,,,\n')}\n\n`],
    ['tabs', csv('\t', '\n')],
    ['empty columns', csv(',', ',,\n')],
    ['UTF-16', Buffer.from(`\ufeff${csv(',', '\r')}`, 'utf16le')],
  ])('with %s reads like a clean one', async (_, input) => {
    const target = await serviceOfTest();
    await importInto(target, input, '--column', 'type=kind');
    const found = await Array.fromAsync(target.client().readStream('ü'), (event) => [event.text(), event.tags]);
    expect(found).toEqual(ROWS.map(() => ['{"a":\r\n"\\n;,"} ', ['a', 'b c']]));
    expect((await importInto(target, csv(',', '\n'), '--column', 'type=kind')).stdout).toContain('40 of them');
  });

  const DOUBLED = fileOf([{ data: 'a\nb' }, { data: 'a "b' }, {}]).replaceAll('\\', '\\\\');
  it.each<[RegExp, string | Buffer, ...string[]]>([
    [/1 row above the header, from line 1/, 'My events\nstream,type\ns,t'],
    [/line 2: no column "type"/, 'My events\nstream,kind\ns,t'],
    [/line 1: no column "stream"/, 'a,t\nstream,type\nz,t'],
    [/20 rows above the header/, `${'Title\n'.repeat(20)}stream,type\ns,t`],
    [/line 1: no column "stream"/, `${'Title\n'.repeat(21)}stream,type\ns,t`],
    [/line 1: no event field is mapped to "payload"/, 'stream,type,payload\ns,t,1'],
    [/columns are ignored: "payload"/, 'stream,type,payload\ns,t,1', '--ignore-other-columns'],
    [/line 1: two columns are named "type"/, 'stream,type,type\ns,t,u'],
    [/line 4: the row has 1 column/, 'stream,type,dataText\r\ns,t,"a\r\nb"\r\n(1 row)'],
    [/line 3: not valid CSV.*\n1 event of the file is/, 'stream,type\ns,t\ns,"t'],
    [/line 2: not valid UTF-8/, Buffer.from('stream,type\nü,t', 'latin1')],
    [/line 2: .*dataHex/, 'stream,type,data\ns,t,\\x00'],
    [/line 2: .*--time-zone/, 'stream,type,createdat\ns,t,2020-01-01 10:00:00', '--keep-times'],
    [/line 2: .*--format copy-text/, 'stream\ttype\tdataText\ns\tt\ta\\nb'],
    [/line 2: .*--format copy-text\nthis run has imported no event\n/, DOUBLED],
    [/line 2: .*--format copy-text\nthis run has imported no event\n/, DOUBLED, '--ignore-other-columns'],
    [/note: .*line 1: .*--format copy-text/, fileOf([{ data: 'a\\nb' }])],
    [/line 2: the row has 4 columns/, 'stream,type,dataText\ns,t,a\\,', '--format', 'copy-text'],
    [/"BST" is not a zone/, '', '--time-zone', 'BST'],
  ])('gets the message %s', async (message, input, ...flags) => {
    expect((await importInto(await serviceOfTest(), input, ...flags)).stderr).toMatch(message);
  });

  it.each(['csv', 'copy-text'])('may have the end marker of COPY, as %s', async (format) => {
    const target = await serviceOfTest();
    const { code } = await importInto(target, 'stream\ttype\tdata\ns\tt\t1\n\\.\n', '--format', format);
    expect([code, await numbers(target.client())]).toEqual([0, [1]]);
  });

  it.each(['', '\n', '\r'])('may be cut off only if it has no line end: %j', async (end) => {
    const { stderr } = await importInto(await serviceOfTest(), `stream,type,data\ns,t,12${end}`, '--dry-run');
    expect(stderr.includes('note: the last row has no line end')).toBe(end === '');
  });

  it('keeps the escapes that COPY never writes', async () => {
    const target = await serviceOfTest();
    await importInto(target, String.raw`{"stream":"\u00e4","type":"t"}`, '--format', 'copy-text');
    expect(await target.client().readStream('ä').toArray()).toHaveLength(1);
  });

  it.each(['stream\ttype\tdataText\ns\tt\t@', '{"stream":"s","type":"t","dataText":"@"}'])(
    'has the octal and hexadecimal escapes that COPY reads: %j',
    async (file) => {
      const target = await serviceOfTest();
      await importInto(target, file.replace('@', String.raw`\303\251\x4A\41`.repeat(7)), '--format', 'copy-text');
      expect(await Array.fromAsync(target.client().readAll(), (event) => event.text())).toEqual(['éJ!'.repeat(7)]);
    },
  );

  it('has local times that follow each other through the hour that a zone repeats', async () => {
    const target = await serviceOfTest();
    const rows = ['01:50', '02:40', '02:10', '03:00'].map((time) => `s,t,2020-10-25 ${time}`);
    const file = ['stream,type,createdAt', ...rows].join('\n');
    const { stderr } = await importInto(target, file, '--keep-times', '--time-zone', 'Europe/Berlin');
    expect(stderr).toMatch(/2 times are in an hour .* line 3/);
    const times = await Array.fromAsync(target.client().readAll(), ({ createdAt }) => new Date(createdAt / 1000));
    expect(times.map((time) => time.toISOString().slice(11, 16))).toEqual(['23:50', '00:40', '01:10', '02:00']);
  });

  it('has derived ids that never change between versions', async () => {
    const target = await serviceOfTest();
    await importInto(target, 'stream,type,id,data\ns,t,7,1\ns,t,,1');
    expect(await Array.fromAsync(target.client().readAll(), ({ id }) => id)).toEqual([
      'fe4df845-6528-824f-86fa-3d2dcf7edebd',
      'adf9f3e1-ddb1-898e-bea7-523580dadc09',
    ]);
  });
});

it('says when a failed import has not set the ACLs of its streams', async () => {
  const lines = [
    { stream: 's', streamMetadata: { acl: { write: [] } } },
    { stream: 's', type: 't', createdAt: '2020-01-01T00:00:00Z' },
    {},
  ];
  const input = lines.map((line) => JSON.stringify(line)).join('\n');
  expect((await importInto(await serviceOfTest(), input, '--keep-times')).stderr).toContain('may restrict only reads');
  expect((await importInto(await serviceOfTest(), input)).stderr).not.toContain('ACLs');
});

it('continues with kept times after a server projection has written and reset its output', async () => {
  const target = await startSecured({}, {}, { awaitsImport: true });
  const admin = target.as();
  const run = (...dates: string[]) => {
    const args = ['import', '-', '--keep-times', '--address', target.address, '--username', ADMIN.username];
    return runInProcess(args, [Buffer.from(dated(...dates))], { GRAVEYAR_PASSWORD: ADMIN.password });
  };
  const copies = async (): Promise<string[]> => {
    const events = await admin.readAll().toArray();
    return events.filter(({ streamId }) => streamId === 'copies').map(({ id }) => id);
  };
  await run('2020-01-01');
  const script = "fromStream('s').when({ $init: () => ({}), t() { emit('copies', 'copied', {}) } }).outputState()";
  await admin.serverProjections.create('copier', script, { emit: true });
  await eventually('the output', async () => (await copies()).length === 1);
  const [first = ''] = await copies();
  await admin.serverProjections.reset('copier');
  await eventually('the new output', async () => (await copies()).some((id) => id !== first));
  expect(await run('2020-01-01', '2020-01-02')).toMatchObject({ code: 0 });
  await admin.append('s', [{ type: 'new' }]);
  expect((await run('2020-01-01', '2020-01-02', '2020-01-03')).stderr).toContain('before the newest event');
});

describe.each([[['--keep-times']], [['--dry-run']]])(
  'with %j, a line that is far from the first one with its id',
  (flags) => {
    const line = { id: eventId(1), revision: 0, data: 1, createdAt: '2020-01-01T00:00:00Z' };
    // An import compares the lines of 64 MiB with each other. The spaces only fill that window.
    const filler = upTo(64).map((n) => `${fileOf([{ ...line, stream: `f${n}` }])}${' '.repeat(2 ** 20)}\n`);
    const run = async (last: object) => {
      const chunks = [`${fileOf([line])}\n`, ...filler, fileOf([last])].map((text) => Buffer.from(text));
      const { address } = await serviceOfTest();
      return runInProcess(['import', '-', '--address', address, '--keep-revisions', '--json', ...flags], chunks);
    };

    it('is skipped if it is equal', async () => {
      expect(JSON.parse((await run(line)).stdout)).toMatchObject({ events: 66, duplicates: 1, notCompared: 0 });
    });

    it('is refused if it differs', async () => {
      const { stdout, stderr } = await run({ ...line, data: 2 });
      expect(stdout + stderr).toMatch(/line 66: .*the same \\?"id/);
    });
  },
);
