/** A process with the baseline server. Prints its port, and ends with its parent. */
import { startEmptyServer } from '../../../src/cli/bench/empty-server.ts';

process.stdin.on('end', () => process.exit(0)).resume();
console.log(await startEmptyServer('127.0.0.1'));
