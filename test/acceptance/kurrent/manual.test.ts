// Runs the programs of docs/applications/python-and-go.md, and those to which it links.
import { spawn } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { startTestStore } from '../../../src/testing/index.ts';
import { codeBlocks } from '../docs/markdown.ts';
import { eventually } from '../../support/eventually.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { BUILD_MILLIS, installPython, PROGRAMS, run } from './sdk-programs.ts';

const blocks = codeBlocks(readFileSync(`${ROOT}/docs/applications/python-and-go.md`, 'utf8'));
const blockWith = (part: string): string => blocks.find(({ text }) => text.includes(part))?.text ?? '';
const example = (file: string): string => readFileSync(`${ROOT}/docs/applications/examples/${file}`, 'utf8');
const directory = await temporaryDirectory();
afterAll(directory.remove);

const python = async (path: string): Promise<string> =>
  run('.', ['env', `PYTHONPATH=${await installPython()}`, 'python3', path]);
const go = (path: string): Promise<string> => run(join(PROGRAMS, 'go'), ['go', 'run', path]);

it.each([
  {
    language: 'python',
    extension: 'py',
    text: blockWith('import KurrentDBClient'),
    start: python,
    conflict: 'WrongCurrentVersionError',
  },
  { language: 'go', extension: 'go', text: example('orders.go'), start: go, conflict: 'ErrorCodeWrongExpectedVersion' },
])(
  'the program in $language appends and loads, and then meets a conflict',
  async ({ extension, text, start, conflict }) => {
    await using store = await startTestStore();
    const path = join(directory.path, `orders.${extension}`);
    writeFileSync(path, text.replace('127.0.0.1:4000', store.address));
    expect(await start(path)).toBe(/prints: (.*\n)/.exec(text)?.[1]);
    await expect(start(path)).rejects.toThrow(conflict);
    const events = await store.client.readStream(`orders-${extension}`).toArray();
    expect(events.map(({ type }) => type)).toEqual(['order-placed', 'order-paid']);
  },
  BUILD_MILLIS,
);

it.each([
  { language: 'python', file: 'school.py', build: '', program: ['python3', 'school.py'] },
  { language: 'go', file: 'school.go', build: 'go build -buildvcs=false', program: ['./school'] },
])(
  'the generated client in $language enrols on a condition, and consumes, through failovers',
  async ({ language, file, build, program }) => {
    const cwd = join(directory.path, language);
    cpSync(`${ROOT}/proto`, join(cwd, 'proto'), { recursive: true });
    const variables = [
      `PYTHONPATH=${await installPython()}`,
      `GOBIN=${cwd}/bin`,
      `PATH=${cwd}/bin:${process.env['PATH'] ?? ''}`,
    ];
    const shell = (script: string) => run(cwd, ['env', ...variables, 'sh', '-ec', script]);
    // The Python package contains the compiler.
    await shell(`protoc() { python3 -m grpc_tools.protoc "$@"; }\n${blockWith(`--${language}_out`)}`);
    writeFileSync(join(cwd, file), example(file));
    await shell(build);

    const cluster = await startCluster(join(cwd, 'cluster'), 3);
    onTestFinished(() => cluster.stop());
    const client = cluster.client();
    const enrolled = { type: 'enrolled', tags: ['course:7'] };
    await client.append(
      'earlier',
      Array.from({ length: 29 }, () => enrolled),
    );
    const first = await cluster.leader();
    const addresses = [...new Set([first, ...cluster.nodes])].map(({ address }) => address);
    await first.kill();
    let output = '';
    // Three programs compete for the last place.
    for (let started = 0; started < 3; started++) {
      const child = spawn('env', [...variables, ...program, ...addresses], { cwd });
      onTestFinished(() => void child.kill());
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += String(text)));
    }
    const printed = (text: RegExp) => expect.poll(() => output, { timeout: 60_000 }).toMatch(text);
    await printed(/welcome, student-1/);
    await printed(/the course is full.*the course is full/s);
    expect(await client.readStream('student-1').toArray()).toHaveLength(1);

    await first.start();
    await cluster.client({ discover: false }, [first]).readStream('student-1').toArray();
    await (await cluster.leader()).kill();
    await client.append('student-2', [{ type: 'enrolled' }]);
    await printed(/welcome, student-2/);
    await eventually('all acknowledgements', async () => (await client.groups.get('welcome')).lagEvents === 0);
  },
  BUILD_MILLIS,
);
