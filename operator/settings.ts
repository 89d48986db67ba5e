/**
 * All settings of the operator, in the same form as those of the server: `leaseName` is
 * `--lease-name` and `OPERATOR_LEASE_NAME`. Flags override the environment. There is no
 * configuration file.
 */
import { Command } from 'commander';
import * as z from 'zod';
import {
  durationSetting,
  flagOf,
  integerSetting,
  joinLists,
  optionalTextSetting,
  optionOf,
  rawValueOf,
  textSetting,
  wordSetting,
} from '../src/runtime/config/setting.ts';
import type { FlagValue, Setting } from '../src/runtime/config/setting.ts';
import { valueWarnings, watchFlags } from '../src/runtime/config/warnings/flag-warnings.ts';
import type { Warn } from '../src/runtime/config/warnings/flag-warnings.ts';
import { SettingsError } from '../src/runtime/config/settings-error.ts';
import { readVariables } from '../src/runtime/config/variables.ts';
import type { Environment, Variables } from '../src/runtime/config/variables.ts';
import { LOG_LEVELS } from '../src/runtime/telemetry/logger.ts';

const SECOND = 1000;
const PREFIX = 'OPERATOR_';
const NAMESPACE = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;

/** The settings, in the order in which the help lists them. */
const operatorSettings = {
  namespaces: namespacesSetting('namespaces to manage, separated by commas; repeatable; default: all'),
  kubeconfig: optionalTextSetting(
    'kubeconfig file; default: the service account of the pod, KUBECONFIG or ~/.kube/config',
    '<path>',
  ),
  identity: optionalTextSetting('identity of this process in the Lease; default: the host name', '<name>'),
  leaseName: textSetting('name of the Lease for leader election', '<name>', 'graveyar-db-operator'),
  leaseNamespace: optionalTextSetting("namespace of the Lease; default: the pod's own, or default", '<name>'),
  leaseDuration: durationSetting(
    'time after which another operator may take over an unrenewed Lease, in whole seconds',
    { min: 3 * SECOND, max: 300 * SECOND },
    '15s',
  ),
  resync: durationSetting(
    'longest interval between reconciliations of a cluster',
    { min: 1 * SECOND, max: 300 * SECOND },
    '10s',
  ),
  relist: durationSetting(
    'how often to list all resources again, in addition to watching them',
    { min: 10 * SECOND, max: 24 * 3600 * SECOND },
    '10m',
  ),
  callTimeout: durationSetting('deadline of a call to the API server', { min: 1 * SECOND, max: 60 * SECOND }, '10s'),
  // The first query takes at least four round trips, because it opens a connection with TLS.
  memberTimeout: durationSetting('deadline of a status query to a member', { min: 100, max: 30 * SECOND }, '4s'),
  changeTimeout: durationSetting(
    'deadline of a membership change or leadership transfer',
    { min: 1 * SECOND, max: 120 * SECOND },
    '15s',
  ),
  workers: integerSetting('number of clusters to reconcile in parallel', { min: 1, max: 100 }, 4),
  gracePeriod: durationSetting(
    'time for a shutdown to finish running reconciliations',
    { min: 0, max: 300 * SECOND },
    '20s',
  ),
  metricsHost: textSetting('address of /metrics, /livez and /readyz', '<address>', '127.0.0.1'),
  metricsPort: integerSetting('port of /metrics, /livez and /readyz; 0 for a free port', { min: 0, max: 65_535 }, 8080),
  logLevel: wordSetting('lowest level to log', LOG_LEVELS, 'info'),
  logFormat: wordSetting(
    'format of the log: json, pretty or auto; auto means pretty on a terminal, and json elsewhere',
    ['auto', 'json', 'pretty'],
    'auto',
  ),
} as const;

type Key = keyof typeof operatorSettings;

/** Validated settings. Durations are in milliseconds. */
export type OperatorSettings = {
  readonly [K in Key]: (typeof operatorSettings)[K] extends Setting<infer T> ? T : never;
};

const KEYS = Object.keys(operatorSettings) as readonly Key[];

/** The flags to run with, or a text to print instead, such as the help. */
export type ParsedArguments =
  | {
      readonly kind: 'run';
      readonly flags: Readonly<Partial<Record<Key, FlagValue>>>;
      readonly warnings: readonly string[];
    }
  | { readonly kind: 'print'; readonly text: string };

/** Throws {@link SettingsError} for an invalid command line. */
export function parseArguments(args: readonly string[], version: string): ParsedArguments {
  const printed: string[] = [];
  const command = new Command('graveyar-db-operator')
    .description('Manages graveyar_db clusters on Kubernetes, one for each GraveyarCluster.')
    .version(version, '--version', 'print the version')
    .helpOption('--help', 'print this help')
    .exitOverride()
    .configureOutput({ writeOut: (text) => printed.push(text), writeErr: () => undefined });
  for (const key of KEYS) {
    const { description, fallback } = settingOf(key);
    const value = fallback === null || fallback === '' ? '' : ` (${fallback})`;
    command.addOption(optionOf(key, settingOf(key), `${description}${value} [${variableOf(key)}]`));
  }
  const flagWarnings = watchFlags(command);
  try {
    command.parse([...args], { from: 'user' });
  } catch (error) {
    if (printed.length > 0) return { kind: 'print', text: printed.join('') };
    throw new SettingsError([(error as Error).message.replace(/^error: /, '')]);
  }
  return { kind: 'run', flags: command.opts<Partial<Record<Key, FlagValue>>>(), warnings: flagWarnings() };
}

/** The effective settings. Throws {@link SettingsError} with all problems. */
export function loadOperatorSettings(
  flags: Readonly<Partial<Record<Key, FlagValue>>>,
  environment: Environment,
  warn: Warn = () => undefined,
): OperatorSettings {
  const variables = operatorVariables(environment);
  const problems = [...variables.problems];
  const values: Record<string, unknown> = {};
  for (const key of KEYS) {
    const given = [
      { where: flagOf(key), raw: rawValueOf(key, settingOf(key), flags[key], warn) },
      { where: variableOf(key), raw: variables.values.get(variableOf(key)) },
    ].filter(({ raw }) => raw !== undefined);
    const checked = given.map(({ where, raw }) => {
      valueWarnings(where, settingOf(key).placeholder, String(raw)).forEach(warn);
      const result = settingOf(key).schema.safeParse(raw);
      if (result.success) return result.data;
      const rules = result.error.issues.map(({ message }) => message).join('; ');
      problems.push(`${where}: ${JSON.stringify(raw)} ${rules}`);
      return undefined;
    });
    values[key] = given.length > 0 ? checked[0] : settingOf(key).schema.parse(settingOf(key).fallback);
  }
  if (problems.length > 0) throw new SettingsError(problems);
  return values as OperatorSettings;
}

function variableOf(key: Key): string {
  return PREFIX + key.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase();
}

function settingOf(key: Key): Setting<unknown> {
  return operatorSettings[key] as Setting<unknown>;
}

/** Returns the `OPERATOR_` variables. The caller logs the warnings. */
export function operatorVariables(environment: Environment): Variables {
  return readVariables(environment, PREFIX, KEYS.map(variableOf));
}

/**
 * Defines a list of namespaces, whose default, null, means all namespaces. An empty string counts
 * as not set, because charts pass empty strings.
 */
function namespacesSetting(description: string): Setting<readonly string[] | null> {
  const rule = 'must be a comma-separated list of namespaces';
  const schema = z.string({ error: rule }).transform((text, context): readonly string[] | null => {
    const names = text.split(',').map((name) => name.trim());
    if (names.length === 1 && names[0] === '') return null;
    if (names.every((name) => NAMESPACE.test(name))) return [...new Set(names)];
    context.addIssue(rule);
    return z.NEVER;
  });
  return {
    description,
    placeholder: '<names>',
    fallback: '',
    schema,
    print: (names) => (names ?? []).join(','),
    addUp: joinLists,
  };
}
