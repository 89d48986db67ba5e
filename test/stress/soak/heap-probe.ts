/**
 * The members of a soak load this file first. On SIGUSR2 they collect their garbage, and log how
 * much memory is still in use. Without a collection, the garbage would hide a slow leak.
 */
import { Session } from 'node:inspector/promises';

async function logHeap(): Promise<void> {
  const session = new Session();
  session.connect();
  // The buffers that one collection finds are counted until the next.
  await session.post('HeapProfiler.collectGarbage');
  await session.post('HeapProfiler.collectGarbage');
  // Disconnecting within the inspector's own callback would block the thread.
  setImmediate(() => session.disconnect());
  console.error(JSON.stringify({ level: 'info', message: 'heap', ...process.memoryUsage() }));
}

process.on('SIGUSR2', () => void logHeap());
