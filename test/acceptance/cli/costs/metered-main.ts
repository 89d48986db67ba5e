/**
 * Runs `graveyar` with the [meter](meter.ts). At each SIGUSR2, it adds the totals to the log.
 */
import { startMeter } from './meter.ts';

const total = { read: 0, written: 0 };
startMeter(total);
process.on('SIGUSR2', () => process.stderr.write(`${JSON.stringify({ level: 'info', message: 'cost', ...total })}\n`));
await import('../../../../src/main.ts');
