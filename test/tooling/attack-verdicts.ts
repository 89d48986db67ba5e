/**
 * A reporter for `npm run test:security`: ends the run with a table of the attacks and their
 * verdicts. The table marks attacks whose tests did not run.
 */
import type { Reporter, TestCase, TestModule } from 'vitest/node';

type Attack = readonly [attack: string, file: string, name: string];

const ABUSE = 'abuse/abuse.test.ts';
const CERTIFICATES = 'integration/server/forged-certificates.test.ts';
const THREATS = 'contract/security/threats.test.ts';

/** Each attack, with the file and a part of the name of its tests. The empty name means all. */
const ATTACKS: readonly Attack[] = [
  ['every method, with every role', 'contract/security/matrix.test.ts', ''],
  ['the same through the KurrentDB API', 'contract/kurrent/rights.test.ts', ''],
  ['hidden events in reads, listings and conditions', 'contract/security/visibility.test.ts', ''],
  ['hidden events in checkpoints', 'unit/pipeline/subscribe/hidden-events.test.ts', ''],
  ['certificate of another authority', CERTIFICATES, 'of another authority'],
  ['expired certificate', CERTIFICATES, 'that has expired'],
  ['certificate that expires on an open connection', 'contract/security/certificates.test.ts', 'expires'],
  ['certificate for another host', CERTIFICATES, 'for another host'],
  ['self-signed certificate', CERTIFICATES, 'that signed itself'],
  ['old TLS versions and weak ciphers', 'integration/server/offered-tls.test.ts', ''],
  ['JWT: unsigned, wrong key, expired, wrong audience', THREATS, 'forges a JWT'],
  ['guessed passwords', THREATS, 'guesses passwords'],
  ['guessed tokens; users found by timing', ABUSE, 'login-timing'],
  ['refusals hidden in a flood', 'unit/security/audit.test.ts', ''],
  ['secrets in arguments', 'cli/secrets.test.ts', ''],
  ['replayed peer messages', 'integration/peer/strangers.test.ts', 'replay'],
  ['member of another cluster: its key', 'integration/peer/peer-transport.test.ts', 'between clusters'],
  ['member of another cluster: its certificate', 'integration/peer/peer-tls.test.ts', 'share an authority'],
  ["more than a user's limits", 'contract/security/user-limits.test.ts', ''],
  ['HTTP/2 resets', ABUSE, 'rapid-resets'],
  ['PING, SETTINGS and CONTINUATION floods; header bombs', ABUSE, 'frame-floods'],
  ['compressed bombs', ABUSE, 'compressed-bombs'],
  ['slow readers', ABUSE, 'untaken-responses'],
  ['unfinished requests', ABUSE, 'unfinished-requests'],
  ['half-open connections', ABUSE, 'silent-sockets'],
];

export default class AttackVerdicts implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    console.log('\n| attack | tests | verdict |\n| --- | --- | --- |');
    for (const [attack, file, name] of ATTACKS) {
      const found = modules.find(({ moduleId }) => moduleId.endsWith(`/test/${file}`));
      const tests = [...(found?.children.allTests() ?? [])].filter(({ fullName }) => fullName.includes(name));
      const verdict = found === undefined ? 'not run' : verdictOf(tests);
      console.log(`| ${attack} | ${tests.length} | ${verdict} |`);
      if (verdict === 'NO TEST') process.exitCode = 1;
    }
  }
}

function verdictOf(tests: readonly TestCase[]): string {
  const states = tests.map((test) => test.result().state);
  if (states.length === 0) return 'NO TEST';
  if (states.includes('failed')) return 'BROKEN';
  return states.every((state) => state === 'passed') ? 'held' : 'not run';
}
