// The search flags of read, tail and export.
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { eventId } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';

/** Returns the printed positions. With `interrupts`, the user presses Ctrl-C at the first event. */
async function run(
  address: string,
  line: string,
  interrupts = false,
): Promise<{ positions: number[]; errors: string }> {
  const interrupt = new AbortController();
  let [output, errors] = ['', ''];
  const stdout = new PassThrough().on('data', (chunk: Buffer) => {
    output += chunk.toString();
    if (interrupts) interrupt.abort();
  });
  const stderr = new PassThrough().on('data', (chunk: Buffer) => (errors += chunk.toString()));
  const terminal = { stdin: new PassThrough().end(), stdout, stderr, environment: {}, clock: systemClock };
  await runProgram([...line.split(' '), '--address', address], { ...terminal, interrupted: interrupt.signal });
  return { positions: Array.from(output.matchAll(/"position":(\d+)/g), ([, digits]) => Number(digits)), errors };
}

it('combines all flags', async () => {
  const { address, client } = await serviceOfTest();
  await client().append('order-4711', [{ type: 'placed', metadata: { a: 'x=1', correlation_id: 'Trip' } }]);
  await client().append('pay-1', [{ type: 'failed', data: { order: 4711 }, metadata: { b: 'x=1', n: 2 } }]);
  await client().append('ship-10', [{ id: eventId(7), type: 'placed' }]);
  for (const [flags, positions] of [
    ['--text 4711 --text FAIL', [1]],
    ['--metadata a,b=x=1', [0, 1]],
    ['--metadata a,b=x=1 --metadata n=2', [1]],
    [`--event-id ${eventId(7)} --before 2200-01-01`, [2]],
    ['--data order=4711 --data id,order=4711', [1]],
    ['--correlation-id TRIP', [0]],
    ['--stream pay-1', [1]],
    ['--stream-prefix pay --stream-prefix ship --type placed', [2]],
    ['--stream-prefix pay --stream-prefix ship --stream-regex 1$', [1]],
    ['--stream-regex ^(?!order) --stream-regex none --type-prefix p', [2]],
  ] as const) {
    for (const command of [
      'read --all --json',
      'export -',
      `tail --since 2020-01-01 --json --limit ${positions.length}`,
    ]) {
      expect(await run(address, `${command} ${flags}`), `${command} ${flags}`).toMatchObject({ positions });
    }
  }
  expect((await run(address, 'read --json --text 4711')).positions).toEqual([0, 1]);
  expect((await run(address, 'read pay-1 --json --data order=4711')).positions).toEqual([1]);
  expect((await run(address, 'read pay-1 --json --data n=2')).positions).toEqual([]);
  expect((await run(address, 'read --all --metadata a')).errors).toContain('--metadata: "a" is not like');
});

it('says when a span of time is reversed', async () => {
  const { address } = await serviceOfTest();
  const errors = async (line: string): Promise<string> => (await run(address, line)).errors;
  expect(await errors('read --since 2020-01-02 --before 2020-01-01')).toContain('--since is later than --before');
  expect(await errors('read --since 2020-01-01 --before 2020-01-01')).toBe('no event matches\n');
});

it('ends tail at --before, with all events until then', async () => {
  const { address, client } = await serviceOfTest();
  const session = client().session();
  for (const year of [2020, 2021, 2023])
    await session.append('s', [{ type: 't' }], { createdAt: Date.UTC(year, 5) * 1000 });
  await session.close();
  for (const [line, positions] of [
    ['tail --since 2021-01-01', [1]],
    ['tail s --from-start', [0, 1]],
    ['tail s --after 0', [1]],
    ['tail --from-start --limit 1', [0]],
    ['tail', []],
    ['tail s', []],
    ['tail missing', []],
  ] as const) {
    expect(await run(address, `${line} --json --before 2022-01-01`), line).toEqual({ positions, errors: '' });
  }
  const soon = new Date(Date.now() + 200).toISOString();
  expect(await run(address, `tail --from-start --json --before ${soon}`)).toEqual({ positions: [0, 1, 2], errors: '' });
});

it('filters the stream that is the argument, and still counts in its revisions', async () => {
  const { address, client } = await serviceOfTest();
  const events = ['needle', 'hay', 'needle', 'needle'].map((type) => ({ type, data: { [type]: 1 } }));
  await client().append('pay-10', events);
  await client().append('pay-1', events);
  for (const [line, positions] of [
    ['read pay-1 --text NEEDLE":1', [4, 6, 7]],
    ['read pay-1 --text needle --from 1 --limit 1', [6]],
    ['read pay-1 --type hay --backwards --limit 1', [5]],
    ['read pay-1 --type-regex ^(?!needle) --type-regex none', [5]],
    ['tail pay-1 --text needle --after 0 --limit 2', [6, 7]],
    ['tail pay-1 --since 2020-01-01 --limit 1', [4]],
  ] as const) {
    expect(await run(address, `${line} --json`), line).toMatchObject({ positions });
  }
  expect((await run(address, 'read pay-1 --event-id 7')).errors).toMatch(/^graveyar: .*UUID.*\n$/);
});

it('says how to resume an interrupted search, which only the same store accepts', async () => {
  const { pipeline, address, client } = await serviceOfTest();
  await client().append('s', [{ type: 'needle' }, { type: 'needle' }]);
  const readAll: typeof pipeline.readAll = async function* (read, signal) {
    yield* pipeline.readAll({ ...read, limit: 1 }, signal);
    await eventually('the interruption', () => signal.aborted);
  };
  const slow = await serviceOfTest({ pipeline: { ...pipeline, readAll } });
  const command = 'read --all --json --text needle';
  const first = await run(slow.address, command, true);
  const timed = await run(slow.address, `${command} --from-time 2020-01-01`, true);
  expect(timed.errors).toMatch(/--from 1 --store \S+ instead of --from-time/);
  const [, flags] = /resume it with (.*)/.exec(first.errors) ?? [];
  expect([first.positions, (await run(address, `${command} ${flags}`)).positions]).toEqual([[0], [1]]);
  expect((await run(address, `${command} ${flags}x`)).errors).toContain('the position is not valid here');
});
