// RocksDB may not close without disk space. A member must still get to its new copy.
import { expect, it, onTestFinished, vi } from 'vitest';
import { runUntilSignal } from '../../../src/server/lifecycle.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const NEVER = new Promise<never>(() => undefined);

it('a member that has discarded its data starts its program again if it cannot stop', async () => {
  const execve = vi.spyOn(process, 'execve').mockImplementation(() => {
    throw new Error('the program is replaced');
  });
  onTestFinished(() => execve.mockRestore());
  const [clock, stopping] = [new ManualClock(), Promise.withResolvers<undefined>()];
  const server = {
    ...{ failed: NEVER, removed: NEVER, discarded: Promise.resolve(), hasOtherVoters: () => true },
    reload: () => Promise.resolve(),
    stop: () => (stopping.resolve(undefined), NEVER),
  };
  const interrupted = new AbortController().signal;
  void runUntilSignal(server, { logger: silentLogger, clock, graceMillis: 1000, interrupted });
  await stopping.promise;
  clock.advance(5999);
  expect(() => clock.advance(1)).toThrow('the program is replaced');
  expect(execve.mock.calls[0]?.[1]).toEqual([process.execPath, ...process.execArgv, ...process.argv.slice(1)]);
});

it('a member that has discarded its data starts again if that data cannot be closed', async () => {
  const server = {
    ...{ failed: NEVER, removed: NEVER, discarded: Promise.resolve(), hasOtherVoters: () => true },
    reload: () => Promise.resolve(),
    stop: () => Promise.reject(new Error('No space left on device')),
  };
  const interrupted = new AbortController().signal;
  const next = runUntilSignal(server, { logger: silentLogger, clock: new ManualClock(), graceMillis: 1, interrupted });
  await expect(next).resolves.toMatchObject({ kind: 'again', fatalError: null });
});
