/**
 * Runs programs recorded with the real implementation, and compares the states.
 *
 * Usage: `node test/contract/raft/run-programs.ts FILE…`, with one program per line, plain or
 * gzipped. Prints one JSON line. Exits with 1 if a comparison of node states fails, if nothing was
 * compared, or if a file cannot be read.
 */
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { createGunzip } from 'node:zlib';
import { newTallies, runProgram } from './harness/program.ts';
import type { Failure, Program } from './harness/program.ts';

/** Maximum number of printed failures. All are counted. */
const FAILURES_MAX = 20;

async function* programsOf(file: string): AsyncGenerator<Program> {
  const raw = createReadStream(file);
  const stream = file.endsWith('.gz') ? raw.pipe(createGunzip()) : raw;
  raw.on('error', (error) => stream.destroy(error));
  for await (const line of createInterface({ input: stream, crlfDelay: Infinity })) {
    if (line.trim() !== '') yield JSON.parse(line) as Program;
  }
}

async function main(files: readonly string[]): Promise<number> {
  const tallies = newTallies();
  const failures: Failure[] = [];
  let programs = 0;
  for (const file of files) {
    for await (const program of programsOf(file)) {
      programs++;
      const found = runProgram(program, tallies, true);
      failures.push(...found.slice(0, FAILURES_MAX - failures.length));
    }
  }
  console.log(JSON.stringify({ programs, ...tallies, failures }));
  return tallies.L0.failed > 0 || tallies.L0.passed === 0 ? 1 : 0;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  console.error(`cannot run the programs: ${String(error)}`);
  process.exitCode = 1;
}
