/** Checks that this version of Node frees unused buffers, under load and when idle. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../../tooling/source-tree.ts';

const SERVER = join(ROOT, 'src', 'server', 'resources');
const CLOCK = join(ROOT, 'src', 'lib', 'clock.ts');
const MiB = 1024 * 1024;

/**
 * Runs the program in a process with the garbage collection of a server. Returns the number that it
 * prints.
 */
function run(program: string): number {
  const first = `
    import { setTimeout } from 'node:timers/promises';
    import { tuneV8 } from ${JSON.stringify(join(SERVER, 'tune-v8.ts'))};
    import { collectBuffers } from ${JSON.stringify(join(SERVER, 'collect-buffers.ts'))};
    import { systemClock } from ${JSON.stringify(CLOCK)};
    tuneV8(Infinity);
    const external = () => process.memoryUsage().external;
    /** Creates objects that live long enough to need a full garbage collection, and drops them. */
    const makeGarbage = async (count, bytes) => void (await survivors(count, bytes)).length;
    const survivors = async (count, bytes) => {
      const kept = [];
      for (let made = 0; made < count; made++) kept.push({ buffer: Buffer.alloc(bytes, 1) });
      for (let round = 0; round < 8; round++) {
        Array.from({ length: 200_000 }, (_, index) => ({ index }));
        await setTimeout(1);
      }
      return kept;
    };
  `;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', first + program], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect(stderr).toBe('');
  return Number(stdout);
}

describe('unused buffers', () => {
  it('are freed once their size has grown by more than the limit', () => {
    const peak = run(`
      collectBuffers(${64 * MiB}, systemClock);
      let peak = 0;
      for (let round = 0; round < 6; round++) {
        await makeGarbage(32, ${MiB});
        await setTimeout(120);
        peak = Math.max(peak, external());
      }
      console.log(peak);
      process.exit();
    `);
    expect(peak / MiB).toBeLessThan(64 + 2 * 32 + 30);
  });

  it.each([
    ['young garbage', 'make();', 0],
    ['a cache that grows', 'globalThis.kept = make(); cached = kept.length;', 0],
    ['other buffers that stay', 'globalThis.kept = make();', 1],
  ])('cost a full collection only if a young one is not enough: %s', (_, allocate, expected) => {
    const collections = run(`
      const { GCProfiler } = await import('node:v8');
      const make = () => new Uint8Array(${4 * MiB});
      let check, cached = 0;
      const clock = { monotonicMillis: () => 0, setTimer: (_, callback) => (check = callback) };
      // The first collector only exposes the function that clears the garbage of the start.
      collectBuffers(Infinity, clock);
      const gc = (await import('node:vm')).runInNewContext('gc');
      gc();
      gc();
      collectBuffers(${2 * MiB}, clock, { cachedBytes: () => cached });
      (() => { ${allocate} })();
      const profiler = new GCProfiler();
      profiler.start();
      check();
      console.log(profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length);
    `);
    expect(collections).toBe(expected);
  });

  it('are checked more often while the process is short of memory', () => {
    const ratio = run(`
      const pauses = [];
      const clock = { monotonicMillis: () => 0, setTimer: (millis) => pauses.push(millis) };
      for (const residentMax of [${1024 * MiB}, ${MiB}]) collectBuffers(Infinity, clock, { residentMax });
      console.log(pauses[0] / pauses[1]);
    `);
    expect(ratio).toBe(10);
  });

  it.each([
    ['short of memory', MiB, true],
    ['with enough memory', 4_096 * MiB, false],
  ])('get the pages that a flood has left empty only when needed: %s', (_, residentMax, expected) => {
    const returned = run(`
      let check;
      const clock = { monotonicMillis: () => 0, setTimer: (_, callback) => (check = callback) };
      collectBuffers(${2 * MiB}, clock, { residentMax: ${residentMax} });
      const gc = (await import('node:vm')).runInNewContext('gc');
      const calls = Array.from({ length: 2_000 }, () => new Array(8_000).fill(0));
      check();
      calls.fill(null);
      gc();
      gc();
      globalThis.kept = new Uint8Array(${16 * MiB});
      const before = process.memoryUsage.rss();
      check();
      console.log(before - process.memoryUsage.rss());
    `);
    expect(returned > 64 * MiB).toBe(expected);
  });

  it('are freed when the process is nearly idle', () => {
    const left = run(`
      const clock = { ...systemClock, monotonicMillis: () => 100 * systemClock.monotonicMillis() };
      await makeGarbage(100, ${MiB});
      collectBuffers(${1024 * MiB}, clock);
      await makeGarbage(100, ${MiB});
      await setTimeout(1_000);
      console.log(external());
      process.exit();
    `);
    expect(left / MiB).toBeLessThan(50);
  });
});
