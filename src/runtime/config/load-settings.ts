/**
 * Merges a server's settings from all sources. Flags override environment variables, which override
 * the configuration file, which overrides the defaults. Every given value is validated, even one
 * that another source overrides, and all errors are reported at once.
 *
 * Pure: the caller passes in the flags, the environment and the text of the file.
 */
import { isEverywhere, parseHostPort } from '../net/host-port.ts';
import { LONGEST_NAME } from './address-setting.ts';
import { hasPeerPort, peerAddressOf } from './advertised.ts';
import { exposureProblem } from './exposure.ts';
import { repeatedKeyWarnings, valueWarnings } from './warnings/flag-warnings.ts';
import type { Warn } from './warnings/flag-warnings.ts';
import { jwtProblems } from './jwt-problems.ts';
import { flagOf, rawValueOf, variableOf } from './setting.ts';
import type { FlagValue } from './setting.ts';
import { unusedSettingWarnings } from './warnings/setting-warnings.ts';
import { SettingsError } from './settings-error.ts';
import { SETTING_KEYS, settingOf } from './settings.ts';
import type { SettingKey, Settings } from './settings.ts';
import { tlsFilesIn } from './tls-directory.ts';
import { ENVIRONMENT_PREFIX, nearestName, readVariables } from './variables.ts';
import type { Environment, Variables } from './variables.ts';

/** The sources of settings. */
export interface SettingsSources {
  /** By key. A flag that was not given is missing or undefined. */
  readonly flags: Readonly<Partial<Record<SettingKey, FlagValue>>>;
  /** The process's environment, unfiltered. */
  readonly environment: Environment;
  /** The configuration file, or null when there is none. */
  readonly file: { readonly path: string; readonly text: string } | null;
}

/** Client commands read these variables, so a server ignores them. */
const CLIENT_VARIABLES: readonly string[] = [
  'GRAVEYAR_ADDRESS',
  'GRAVEYAR_CONNECTION_DIRECTORY',
  'GRAVEYAR_CLIENT_TLS_DIRECTORY',
  'GRAVEYAR_CLIENT_TLS_CA',
  'GRAVEYAR_CLIENT_TLS_CERT',
  'GRAVEYAR_CLIENT_TLS_KEY',
  'GRAVEYAR_USERNAME',
  'GRAVEYAR_PASSWORD',
  'GRAVEYAR_TOKEN',
  'GRAVEYAR_TOKEN_FILE',
  'GRAVEYAR_SOURCE_PASSWORD',
];

/**
 * Returns the effective settings. Throws {@link SettingsError} with all errors. Calls `warn` for
 * each value that is accepted, but does not take effect as it was written.
 */
export function loadSettings(sources: SettingsSources, warn: Warn = () => undefined): Settings {
  const variables = serverVariables(sources.environment);
  const problems = [...variables.problems];
  const file = parseFile(sources.file, problems);
  const values: Record<string, unknown> = {};
  for (const key of SETTING_KEYS) {
    const given = [
      { where: flagOf(key), raw: rawValueOf(key, settingOf(key), sources.flags[key], warn) },
      { where: variableOf(key), raw: variables.values.get(variableOf(key)) },
      { where: `"${key}" in ${sources.file?.path ?? 'the file'}`, raw: file.get(key) },
    ].filter(({ raw }) => raw !== undefined);
    if (given[0] !== undefined) textWarnings(key, given[0].where, given[0].raw).forEach(warn);
    const checked = given.map(({ where, raw }) => check(key, where, raw, problems));
    values[key] = given.length > 0 ? checked[0] : settingOf(key).schema.parse(settingOf(key).fallback);
  }
  const { tlsDirectory } = values;
  if (typeof tlsDirectory === 'string') Object.assign(values, tlsFilesIn(tlsDirectory, values));
  const settings = values as unknown as Settings;
  if (problems.length === 0) checkRelations(settings, problems);
  if (problems.length > 0) throw new SettingsError(problems);
  if (sources.file !== null) repeatedKeyWarnings(sources.file.path, sources.file.text).forEach(warn);
  unusedSettingWarnings(settings).forEach(warn);
  return settings;
}

function textWarnings(key: SettingKey, where: string, raw: unknown): readonly string[] {
  const { secret, placeholder } = settingOf(key);
  if (typeof raw !== 'string' || secret === true) return [];
  return key === 'jwtRoles' ? repeatedKeyWarnings(where, raw) : valueWarnings(where, placeholder, raw);
}

/** Formats the settings as a configuration file, without secrets and settings that are not set. */
export function printSettings(settings: Settings): string {
  const entries = SETTING_KEYS.filter((key) => settings[key] !== null && settingOf(key).secret !== true).map((key) => [
    key,
    settingOf(key).print(settings[key]),
  ]);
  return `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`;
}

function check(key: SettingKey, where: string, raw: unknown, problems: string[]): unknown {
  const result = settingOf(key).schema.safeParse(raw);
  if (result.success) return result.data;
  const rules = result.error.issues.map((issue) => issue.message).join('; ');
  const value = settingOf(key).secret === true ? 'the value' : JSON.stringify(raw);
  problems.push(`${where}: ${value} ${rules}`);
  return undefined;
}

/** Reads the `GRAVEYAR_` variables of a server. The caller logs the warnings. */
export function serverVariables(environment: Environment): Variables {
  const own = Object.fromEntries(Object.entries(environment).filter(([name]) => !CLIENT_VARIABLES.includes(name)));
  return readVariables(own, ENVIRONMENT_PREFIX, [...SETTING_KEYS, 'config'].map(variableOf));
}

function parseFile(file: SettingsSources['file'], problems: string[]): Map<string, unknown> {
  if (file === null) return new Map();
  let content: unknown;
  try {
    content = JSON.parse(file.text);
  } catch (error) {
    problems.push(`${file.path}: not valid JSON: ${syntaxProblem(file.text, error as Error)}`);
    return new Map();
  }
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    problems.push(`${file.path}: must contain one JSON object with settings`);
    return new Map();
  }
  const found = new Map<string, unknown>(Object.entries(content));
  for (const key of found.keys()) {
    if ((SETTING_KEYS as readonly string[]).includes(key)) continue;
    const meant = nearestName(key, SETTING_KEYS);
    problems.push(`"${key}" in ${file.path}: no such setting${meant === null ? '' : `; did you mean ${meant}?`}`);
  }
  return found;
}

/** Names the mistake in a file that is not valid JSON. */
function syntaxProblem(text: string, { message }: Error): string {
  const outsideStrings = text.replace(/"(?:[^"\\\n]|\\.)*"/g, '""').trim();
  if (outsideStrings === '') return 'the file is empty; write {} for no settings';
  if (/(?:^|[\s,])(?:\/[/*]|#)/.test(outsideStrings)) return 'JSON allows no comments';
  if (!outsideStrings.startsWith('{')) return 'the file must begin with "{"';
  if (/,\s*\}/.test(outsideStrings)) return 'JSON allows no comma after the last value';
  // The parser may quote the text around the error, and with it a secret.
  return message.replace(/^Unexpected token .*/s, 'a value lacks its quotes, or is missing');
}

function checkRelations(settings: Settings, problems: string[]): void {
  if ((settings.tlsCertificate === null) !== (settings.tlsKey === null)) {
    problems.push('--tls-certificate and --tls-key: must be given together');
  }
  if (settings.tlsOptional && settings.tlsCertificate === null && settings.peerTlsCertificate === null) {
    problems.push('--tls-optional: needs certificates, for example --tls-directory');
  }
  if (settings.tlsClientAuthority !== null && settings.tlsCertificate === null) {
    problems.push('--tls-client-authority: needs --tls-certificate and --tls-key');
  }
  checkPorts(settings, problems);
  if (settings.kubernetesPodIp !== null && settings.advertiseClient === null) {
    problems.push('--kubernetes-pod-ip: needs --advertise-client with the name of a headless Service');
  }
  if (settings.archiveTo === null && (settings.archiveKeyFile !== null || settings.archiveKeep !== null)) {
    problems.push('--archive-key-file and --archive-keep: need --archive-to');
  }
  if (settings.webhookAllow !== null && settings.webhookKeyFile === null) {
    problems.push('--webhook-allow: needs --webhook-key-file; create that file with "openssl rand -hex 32"');
  }
  checkCluster(settings, problems);
  checkStorage(settings, problems);
  checkAccess(settings, problems);
  if (settings.logSize < settings.segmentSize) {
    problems.push('--log-size: must be at least --segment-size, because only whole segment files are removed');
  }
}

function checkPorts(settings: Settings, problems: string[]): void {
  if (settings.port === settings.kurrentPort) {
    problems.push(
      `--port and --kurrent-port: both are ${settings.port}; leave --kurrent-port out, --port serves all SDKs`,
    );
  }
  if (settings.port !== 0 && settings.port === settings.metricsPort && settings.host === settings.metricsHost) {
    problems.push(`--port and --metrics-port: both are ${settings.port} on ${settings.host}; they must differ`);
  }
  for (const other of ['port', 'metricsPort', 'kurrentPort', 'peerPort'] as const) {
    if (settings.webPort !== null && settings.webPort !== 0 && settings.webPort === settings[other]) {
      problems.push(`--web-port and ${flagOf(other)}: both are ${settings.webPort}; they must differ`);
    }
  }
}

function checkAccess(settings: Settings, problems: string[]): void {
  const exposure = exposureProblem(settings);
  if (exposure !== null) problems.push(exposure);
  const { userAppendRate, userAppendBytes, userCalls, userConnections } = settings;
  const limited = [userAppendRate, userAppendBytes, userCalls, userConnections].some((limit) => limit !== null);
  if (!settings.authentication && limited) problems.push('--user-…: per-user limits need --authentication');
  if (!settings.authentication && (settings.audit !== 'administration' || settings.auditRetention > 0)) {
    problems.push('--audit and --audit-retention: need --authentication, because the audit names users');
  }
  if (settings.authentication && settings.disableAuthentication) {
    problems.push('--authentication and --disable-authentication: cannot be combined');
  }
  problems.push(...jwtProblems(settings));
  if (settings.adminPassword !== null && settings.adminPasswordFile !== null) {
    problems.push(`${variableOf('adminPassword')} and --admin-password-file: cannot be combined`);
  }
}

function checkStorage(settings: Settings, problems: string[]): void {
  const { storage, cqlContactPoints, cqlKeyspace, cqlDatacenter, initialMembers, join, waitForCluster } = settings;
  if (settings.cqlPassword !== null && settings.cqlPasswordFile !== null) {
    problems.push(`${variableOf('cqlPassword')} and --cql-password-file: cannot be combined`);
  }
  if (storage !== 'cql') {
    // Each server would silently create its own store on its local disk.
    if (cqlContactPoints !== null)
      problems.push(`--cql-contact-points or ${variableOf('cqlContactPoints')}: needs --storage cql`);
    return;
  }
  if (cqlContactPoints === null || cqlKeyspace === null || cqlDatacenter === null) {
    problems.push('--storage cql: needs --cql-contact-points, --cql-keyspace and --cql-datacenter');
  }
  if (cqlKeyspace !== null && !/^[a-z][a-z0-9_]{0,47}$/.test(cqlKeyspace)) {
    problems.push(
      '--cql-keyspace: must have up to 48 lower-case letters, digits and underscores, starting with a letter',
    );
  }
  if (initialMembers !== null || join !== null || waitForCluster || settings.peerPort !== null) {
    problems.push(
      '--storage cql: cannot be combined with --initial-members, --join, --wait-for-cluster or --peer-port; start more servers over the same database instead',
    );
  }
  if (settings.leaderPriority !== 0) problems.push('--leader-priority: must be 0 with --storage cql');
  if (settings.port === 0 && settings.advertiseClient === null) {
    problems.push('--port: must not be 0 with --storage cql, because servers tell each other their ports');
  }
  if (settings.tlsCertificate !== null && settings.tlsAuthority === null) {
    problems.push('--tls-authority: required with --tls-certificate and --storage cql, to forward calls to the leader');
  }
}

function checkCluster(settings: Settings, problems: string[]): void {
  const { name, peerPort, port, electionTimeout, heartbeatInterval } = settings;
  if (Buffer.byteLength(name) > LONGEST_NAME) problems.push(`--name: must be at most ${LONGEST_NAME} bytes long`);
  checkJoining(settings, problems);
  const others = hasPeerPort(settings);
  if (others && ((port === 0 && settings.advertiseClient === null) || peerPort === 0)) {
    problems.push('--port and --peer-port: must not be 0 in a cluster, because members advertise their ports');
  }
  if (others && isEverywhere(parseHostPort(peerAddressOf(settings))?.host ?? '')) {
    problems.push(
      '--advertise-peer: required in a cluster when the member listens on all addresses, because the others need one of them',
    );
  }
  if (electionTimeout < 5 * heartbeatInterval) {
    problems.push(
      '--election-timeout: must be at least 5 times --heartbeat-interval, so that a lost heartbeat causes no election',
    );
  }
  const peerTls = [settings.peerTlsCertificate, settings.peerTlsKey, settings.peerTlsAuthority];
  if (peerTls.some((path) => path === null) && peerTls.some((path) => path !== null)) {
    problems.push('--peer-tls-certificate, --peer-tls-key and --peer-tls-authority: must be given together');
  }
  if (others && settings.tlsCertificate !== null && settings.tlsAuthority === null) {
    problems.push('--tls-authority: required with --tls-certificate in a cluster, to forward calls to the leader');
  }
}

function checkJoining(settings: Settings, problems: string[]): void {
  const { name, initialMembers, join, waitForCluster } = settings;
  if (initialMembers !== null && join !== null) {
    problems.push(
      '--initial-members and --join: cannot be combined; --initial-members creates a cluster, --join joins one',
    );
  }
  if (settings.joinToken !== null && join === null) {
    problems.push('GRAVEYAR_JOIN_TOKEN: needs --join with the addresses of members');
  }
  if (settings.joinTokenFile !== null && join === null) {
    problems.push('--join-token-file: needs --join with the addresses of members');
  }
  if (settings.joinToken !== null && settings.joinTokenFile !== null) {
    problems.push('GRAVEYAR_JOIN_TOKEN and --join-token-file: cannot be combined');
  }
  if (waitForCluster && (initialMembers !== null || join !== null)) {
    problems.push('--wait-for-cluster: cannot be combined with --initial-members or --join');
  }
  if (initialMembers !== null && !initialMembers.some((member) => member.name === name)) {
    problems.push(`--initial-members: must include this member, --name ${name}`);
  }
}
