// Every flag with a value is classed here. A flag that selects or lists things must add up when it
// is repeated, or else refuse that. Any other flag keeps its last value. A new flag fails this test
// until it is classed.
import type { Command, Option } from 'commander';
import { expect, it } from 'vitest';
import { loadOperatorSettings, parseArguments } from '../../../../operator/settings.ts';
import { readCredentials } from '../../../../src/cli/client-credentials.ts';
import { createProgram } from '../../../../src/cli/program.ts';
import { systemClock } from '../../../../src/lib/clock.ts';

const names = (text: string): string[] => text.trim().split(/\s+/);

/** `command:flag` classes the flag of one command, where its name alone is in the other class. */
const LISTS = names(`
  refusals webhook-allow
  acl-delete acl-metadata-read acl-metadata-write acl-read acl-write client column cql-contact-points exclude give-to
  grant id tag-column
  initial-members join jwt-roles lineage member namespaces prefix revisions roles stream-prefix stream-regex tag trust
  trusted-proxies type type-prefix type-regex web-hosts workload
  export:metadata query:metadata read:metadata tail:metadata text
  create:data create:metadata export:data query:data read:data tail:data
  erase:data erase:metadata types:data types:metadata where where-metadata erase:accept erasure:accept
  erase:field erase:optional-field
`);
const ONLY_ONCE = /^(parked|replay|discard):(stream|type|reason)$/;
const ONE_VALUE = names(`
  removed-since removed-since-position listen max-pause read-back-timeout state
  append:id append:type delete:id erase:id drill:lineage extract:lineage restore:lineage retire:lineage
  batch headers-file overlap receiver-ca requests secret-file url webhook webhook-key-file
  export:archive export:lineage import:type data-from delay due-at due-offset within
  address admin-password-file advertise-client advertise-peer after after-parked archive-keep archive-key-file
  archive-to as at at-least at-position audit audit-retention authentication await-import disable-authentication
  correlation-id emit-from event-cache-size event-id since store
  before buffer bundles call-timeout change-timeout
  checkpoint-events checkpoint-interval cluster-id concurrency config connection-directory consumers content-type
  kurrent-omit-caught-up add-stream-prefix array time-format cql-accept-old-scylla
  cql-accept-unsynced cql-consistency cql-datacenter cql-keyspace cql-password-file cql-timeout cql-tls-authority
  cql-username create-keyspace custom data data-directory days description directory disk-reserve duration
  election-timeout event-bytes events exec exec-timeout expect first-retry format from from-time grace-period heal
  heartbeat-interval host identity in-flight insecure into join-token-file jwt-audience jwt-issuer jwt-keys
  jwt-keys-authority jwt-keys-token-file jwt-roles-claim jwt-user-claim keep key-file kubeconfig
  kubernetes-credentials kubernetes-pod kubernetes-pod-ip kurrent-port leader-priority
  lease-duration lease-name lease-namespace limit
  log-format log-level log-size longest-retry max-age max-clock-step max-count member-timeout members memory-limit
  min-password-length view
  metadata metrics-host metrics-port name operator-token-file owner password-file peer-host peer-port
  peer-tls-authority peer-tls-certificate peer-tls-key port rate reason reclaim-rate relist report resync retries
  scratch segment-size storage store-name strategy stream successor tag-prefix time-limit time-zone
  timeout tls-authority tls-ca tls-cert
  tls-certificate tls-client-authority tls-directory tls-key tls-optional to to-position to-time user
  user-append-bytes user-append-rate user-calls user-connections username valid wait wait-for-cluster web web-port
  workers
`);

const { stdin, stdout, stderr } = process;
const interrupted = new AbortController().signal;
const program = await createProgram({ stdin, stdout, stderr, environment: {}, clock: systemClock, interrupted });
const withChildren = (command: Command): Command[] => [command, ...command.commands.flatMap(withChildren)];

function classOf(command: string, flag: string): string {
  for (const name of [`${command}:${flag}`, flag]) {
    if (ONLY_ONCE.test(name)) return 'only once';
    if (LISTS.includes(name)) return 'list';
    if (ONE_VALUE.includes(name)) return 'one value';
  }
  return 'not classed';
}

/** Gives the flag twice, and tells whether its parser kept both values. */
function behaviourOf(option: Option): string {
  if (option.parseArg === undefined) return option.variadic ? 'list' : 'one value';
  const samples = [
    ['1', '3'],
    ['1s', '3s'],
    ['1MiB', '3MiB'],
    ['a=b', 'c=d'],
    ['a:1', 'b:2'],
    ['output:a', 'output:b'],
    ['read on a', 'read on b'],
    option.argChoices ?? [],
  ];
  for (const [first = '', second = ''] of samples) {
    try {
      const value = option.parseArg<unknown>(second, option.parseArg<unknown>(first, option.defaultValue));
      if (!Array.isArray(value)) return 'one value';
      return value.length === 2 ? 'list' : 'a list that drops values';
    } catch (error) {
      if (String(error).includes('only once')) return 'only once';
      // The flag takes another kind of value, so the next sample is tried.
    }
  }
  return 'no sample fits';
}

it('classes each flag of each command as it behaves', () => {
  const wrong = withChildren(program).flatMap((command) =>
    command.options
      .filter(({ required, optional }) => required || optional)
      .map((option) => ({
        flag: `${command.name()}:${option.name()}`,
        classed: classOf(command.name(), option.name()),
        behaves: behaviourOf(option),
      }))
      .filter(({ classed, behaves }) => classed !== behaves),
  );
  expect(wrong).toEqual([]);
});

it('classes each flag of the operator as it behaves', () => {
  const help = parseArguments(['--help'], '');
  const flags = (help.kind === 'print' ? help.text : '').match(/(?<=^ {2}--)[a-z-]+(?= [<[])/gm) ?? [];
  expect(flags).toContain('namespaces');
  for (const flag of flags) {
    const parsed = parseArguments([`--${flag}=a`, `--${flag}=b`], '');
    const warns = parsed.kind === 'run' && parsed.warnings.length > 0;
    expect(classOf('operator', flag), flag).toBe(warns ? 'one value' : 'list');
  }
});

it.each([
  [['a', 'b,a'], ['a', 'b'], 0],
  [['', 'b'], ['b'], 1],
  [['a', ''], null, 1],
])('gives the operator the namespaces %j', (namespaces, expected, count) => {
  const warnings: string[] = [];
  expect(loadOperatorSettings({ namespaces }, {}, (text) => warnings.push(text)).namespaces).toEqual(expected);
  expect(warnings).toHaveLength(count);
});

it.each([
  ['yes', true],
  ['TRUE', true],
  ['0', false],
  ['maybe', false],
])('reads GRAVEYAR_INSECURE=%s in a client command', (value, insecure) => {
  expect(readCredentials({}, { GRAVEYAR_INSECURE: value })).toEqual({ insecure });
});
