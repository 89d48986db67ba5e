/**
 * Where the data of a store is, as `graveyar copy` names it: a path, or a `cql://` URL. Pure.
 */
import { loadSettings } from '../../runtime/config/load-settings.ts';
import { flagOf, variableOf } from '../../runtime/config/setting.ts';
import { SETTING_KEYS, settingOf } from '../../runtime/config/settings.ts';
import type { SettingKey, Settings } from '../../runtime/config/settings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Terminal } from '../terminal.ts';

export type StoreLocation =
  | { readonly kind: 'directory'; readonly path: string }
  | { readonly kind: 'cql'; readonly settings: Settings };

const CQL_KEYS = SETTING_KEYS.filter((key) => key.startsWith('cql'));
const PARAMETERS = new Map(
  CQL_KEYS.filter((key) => settingOf(key).flagless !== true && key !== 'cqlContactPoints' && key !== 'cqlKeyspace').map(
    (key) => [flagOf(key).slice('--cql-'.length), key],
  ),
);

/** The parameters of a `cql://` URL, for the help. */
export const PARAMETER_NAMES = [...PARAMETERS.keys()].join(', ');

/** Throws a CommandFailure or a SettingsError. `flag` names the argument in errors. */
export function storeLocation(flag: string, text: string, variables: Terminal['environment']): StoreLocation {
  // Never quotes the text, which may have a password.
  const invalid = (why: string): Error => new CommandFailure(`${flag}: ${why}`, EXIT.usage);
  const [, cqlContactPoints, cqlKeyspace, query] = /^cql:\/\/([^/?@]+)\/([^/?@]+)(?:\?(.*))?$/.exec(text) ?? [];
  if (cqlContactPoints === undefined || cqlKeyspace === undefined) {
    if (text !== '' && !/^[^/]*:/.test(text)) return { kind: 'directory', path: text };
    throw invalid('must be a data directory or cql://host:port/keyspace?datacenter=name, not the address of a server');
  }
  const flags: Partial<Record<SettingKey, string>> = { storage: 'cql', cqlContactPoints, cqlKeyspace };
  for (const [name, value] of new URLSearchParams(query)) {
    const key = PARAMETERS.get(name);
    if (key === undefined) throw invalid(`there is no parameter "${name}", only ${PARAMETER_NAMES}`);
    flags[key] = value;
  }
  const inherited = CQL_KEYS.filter((key) => key !== 'cqlPassword' || flags.cqlPasswordFile === undefined);
  const environment = Object.fromEntries(inherited.map(variableOf).map((name) => [name, variables[name]]));
  if ((flags.cqlDatacenter ?? environment[variableOf('cqlDatacenter')]) === undefined) {
    throw invalid('needs the data centre of the database: add ?datacenter=name');
  }
  return { kind: 'cql', settings: loadSettings({ flags, environment, file: null }) };
}
