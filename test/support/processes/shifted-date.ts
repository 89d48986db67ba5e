/**
 * Preloaded into a server, this shifts its wall clock by the milliseconds in the file beside its
 * data directory; see `shifted-clock.ts`. The monotonic clock goes on, as when a machine's clock is
 * set.
 */
import { readFileSync } from 'node:fs';
import { clockFile } from './shifted-clock.ts';

const directory = process.argv[process.argv.indexOf('--data-directory') + 1] ?? '';
// Threads and child processes have other arguments, but inherit the variable.
const file = (process.env['TEST_CLOCK_FILE'] ??= clockFile(directory));
const read = (): number => Number(readFileSync(file, { encoding: 'utf8', flag: 'a+' }));
let shift = read();
setInterval(() => (shift = read()), 50).unref();

const realNow = Date.now;
Date.now = () => realNow() + shift;
globalThis.Date = new Proxy(Date, {
  construct: (target, args) => Reflect.construct(target, args.length === 0 ? [Date.now()] : args) as Date,
});
