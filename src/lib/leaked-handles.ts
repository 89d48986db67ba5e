/**
 * Ends a process that a library keeps alive after its command is done. The CQL driver leaks handles
 * after some connection failures, even once it is shut down.
 */
import type { Clock } from './clock.ts';

const LINGER_MILLIS = 500;

let areExpected = false;

/** Says that such a library is in use. Other leaks are our own bugs, and stay visible. */
export function expectLeakedHandles(): void {
  areExpected = true;
}

/** Call it when `process.exitCode` is set. Its timer does not keep the process alive. */
export function exitDespiteLeaks(clock: Clock): void {
  if (areExpected) clock.setTimer(LINGER_MILLIS, () => process.exit());
}
