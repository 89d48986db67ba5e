/**
 * `graveyar cql`: prepares and checks the CQL database of a store. The settings are those of
 * `graveyar serve --storage cql`.
 */
import type { Command } from 'commander';
import { UNSYNCED } from '../runtime/config/exposure.ts';
import { loadSettings } from '../runtime/config/load-settings.ts';
import { optionOf, variableOf } from '../runtime/config/setting.ts';
import type { FlagValue } from '../runtime/config/setting.ts';
import { SETTING_KEYS, settingOf } from '../runtime/config/settings.ts';
import type { SettingKey, Settings } from '../runtime/config/settings.ts';
import { countArgument } from './server-address.ts';
import { warningsTo, write } from './terminal.ts';
import type { Terminal } from './terminal.ts';

type CqlFlags = Partial<Record<SettingKey, FlagValue>> & {
  readonly createKeyspace?: number;
  readonly resetConsistency?: true;
};

const HELP = `
Examples:
  graveyar cql init --cql-contact-points 10.0.0.1:9042 --cql-datacenter dc1 --cql-keyspace graveyar --create-keyspace 3
  graveyar cql check --cql-contact-points 10.0.0.1:9042 --cql-datacenter dc1 --cql-keyspace graveyar`;

export function addCqlCommand(program: Command, terminal: Terminal): void {
  const cql = program
    .command('cql')
    .description('prepare and check the ScyllaDB or Cassandra database of a store')
    .addHelpText('after', HELP);
  const init = cql
    .command('init')
    .description(
      'create the tables of a store in a keyspace, and check the database; run it again after the repair that follows a change of replication',
    );
  addSettings(init);
  init.option(
    '--create-keyspace <replicas>',
    'also create the keyspace, with this many replicas; an existing keyspace keeps its replication',
    countArgument,
  );
  init.option('--reset-consistency', 'let the next server choose --cql-consistency again; stop all servers first');
  init.action((flags: CqlFlags) => initialise(flags, terminal));
  const check = cql.command('check').description('check that servers can use the database');
  addSettings(check);
  check.action((flags: CqlFlags) => checkTables(settingsOf(flags, terminal), terminal));
}

function addSettings(command: Command): void {
  for (const key of SETTING_KEYS) {
    const { description, flagless } = settingOf(key);
    if (!key.startsWith('cql') || flagless === true) continue;
    command.addOption(optionOf(key, settingOf(key), `${description} (${variableOf(key)})`));
  }
}

function settingsOf(flags: CqlFlags, terminal: Terminal): Settings {
  const { environment } = terminal;
  const given = Object.fromEntries(SETTING_KEYS.map((key) => [key, flags[key]]));
  // These commands open no port, so it is no risk that the image sets GRAVEYAR_HOST for servers.
  const fixed = { storage: 'cql', insecure: true };
  return loadSettings({ flags: { ...given, ...fixed }, environment, file: null }, warningsTo(terminal));
}

async function initialise(flags: CqlFlags, terminal: Terminal): Promise<void> {
  const settings = settingsOf(flags, terminal);
  const { useDatabase } = await import('../server/connect-database.ts');
  const { createKeyspace, createTables } = await import('../storage/cql/driver/schema.ts');
  const { cqlKeyspace, cqlDatacenter } = settings;
  const replicas = flags.createKeyspace;
  if (replicas !== undefined) {
    await useDatabase(settings, 'system', (system) => {
      return createKeyspace(system, cqlKeyspace ?? '', cqlDatacenter ?? '', replicas);
    });
  }
  const { forgetConsistency } = await import('../storage/cql/driver/agreed-consistency.ts');
  const { disableDictionaries } = await import('../storage/migrations/compression.ts');
  const { limitReplicaWait } = await import('../storage/migrations/replica-wait.ts');
  await useDatabase(settings, undefined, async (session) => {
    await createTables(session);
    await limitReplicaWait(session, warningsTo(terminal));
    await disableDictionaries(session, warningsTo(terminal));
    if (flags.resetConsistency === true) await forgetConsistency(session);
  });
  await write(terminal.stdout, `the keyspace ${cqlKeyspace ?? ''} has the tables of a store\n`);
  await checkTables(settings, terminal, true);
}

async function checkTables(settings: Settings, terminal: Terminal, isRepaired = false): Promise<void> {
  const { useDatabase } = await import('../server/connect-database.ts');
  const { checkDatabase } = await import('../storage/cql/driver/check-database.ts');
  const { checkConsistency } = await import('../storage/cql/driver/agreed-consistency.ts');
  const { acceptReplication, followReplication } = await import('../storage/cql/driver/replication.ts');
  await useDatabase(settings, undefined, async (session) => {
    const { warnings } = await checkDatabase(session, settings);
    for (const warning of warnings) warningsTo(terminal)(warning);
    if (isRepaired && (await acceptReplication(session))) {
      warningsTo(terminal)(
        'servers now trust the new replicas: if the keyspace is not repaired yet, repair it at once',
      );
    }
    const advice = await followReplication(session);
    if (advice !== null) warningsTo(terminal)(advice);
    await checkConsistency(session);
  });
  const risk = settings.cqlAcceptUnsynced ? `, but ${UNSYNCED.text}` : '';
  await write(terminal.stdout, `servers can use the keyspace ${settings.cqlKeyspace ?? ''}${risk}\n`);
}
