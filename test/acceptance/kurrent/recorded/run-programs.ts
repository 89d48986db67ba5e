/**
 * Runs the recorded programs on the server of a connection string, and prints each step that
 * differs. The programs leave their streams behind, so use a server that you can discard.
 */
import { parseArgs } from 'node:util';
import { parseEndpoint } from '../../../support/kurrent/endpoint.ts';
import { replay } from './programs/replay.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { only: { type: 'string', default: '' }, strict: { type: 'boolean', default: false } },
});
const [server] = positionals;
if (server === undefined) {
  console.error('usage: npm run test:recorded -- CONNECTION_STRING [--only REGEX] [--strict]');
  process.exit(2);
}
const { same, known, differences } = await replay(parseEndpoint(server), values);
for (const difference of differences) console.log(difference);
console.log(`same: ${same}, known differences: ${known}, different: ${differences.length}`);
process.exitCode = differences.length > 0 || same + known === 0 ? 1 : 0;
