/**
 * `spec.config` of a GraveyarCluster: any setting of the server, by its key in the configuration
 * file. The keys come from the server's own table, so a new setting needs no change here. The API
 * server checks the keys, and the operator the values (`resources/additions/check-additions.ts`).
 */
import * as z from 'zod';
import { variableOf } from '../../src/runtime/config/setting.ts';
import { SETTING_KEYS, settingOf } from '../../src/runtime/config/settings.ts';
import type { SettingKey } from '../../src/runtime/config/settings.ts';
import { rules } from './member-settings.ts';
import type { Rule } from './member-settings.ts';

/** The settings that only the operator may set, grouped by the advice for a user who sets one. */
export const RESERVED_SETTINGS: Readonly<Record<string, readonly SettingKey[]>> = {
  'it names the members and changes the membership': [
    'name',
    'owner',
    'initialMembers',
    'join',
    'joinToken',
    'joinTokenFile',
    'waitForCluster',
    'kubernetesPod',
    'kubernetesPodIp',
    'kubernetesCredentials',
  ],
  'Services and probes rely on it; use spec.service': [
    'host',
    'port',
    'metricsHost',
    'metricsPort',
    'peerHost',
    'peerPort',
    'advertisePeer',
    'advertiseClient',
  ],
  'use spec.storage': [
    'dataDirectory',
    'storage',
    'cqlContactPoints',
    'cqlKeyspace',
    'cqlDatacenter',
    'cqlConsistency',
    'cqlUsername',
    'cqlPassword',
    'cqlPasswordFile',
    'cqlTlsAuthority',
  ],
  'use spec.storage.whenQuarantined': ['heal'],
  'use spec.settings.gracePeriodSeconds': ['gracePeriod'],
  'use spec.tls': [
    'tlsDirectory',
    'tlsCertificate',
    'tlsKey',
    'tlsAuthority',
    'tlsClientAuthority',
    'peerTlsCertificate',
    'peerTlsKey',
    'peerTlsAuthority',
  ],
  'use spec.security.mode': ['tlsOptional', 'authentication', 'disableAuthentication', 'insecure'],
  'use the Secrets <name>-admin and <name>-operator': ['adminPassword', 'adminPasswordFile', 'operatorTokenFile'],
};

const RESERVED_KEYS = new Set(Object.values(RESERVED_SETTINGS).flat());

/** Secrets have no flag, and must not be in a resource: they are set as variables. */
const SECRET_KEYS = SETTING_KEYS.filter((key) => settingOf(key).flagless === true && !RESERVED_KEYS.has(key));

const celList = (texts: readonly string[]): string => `[${texts.map((text) => `'${text}'`).join(', ')}]`;

/** `message` names the first key that meets the condition as `%s`. */
function refuse(condition: string, message: string): Rule {
  return {
    rule: `!self.exists(key, ${condition})`,
    messageExpression: `'${message}'.format([self.filter(key, ${condition})[0]])`,
  };
}

export const config = z
  .record(z.string(), z.union([z.int(), z.string()]).meta({ 'x-kubernetes-int-or-string': true }))
  .meta({
    maxProperties: 128,
    ...rules(
      refuse(
        `!(key in ${celList(SETTING_KEYS)})`,
        '%s is not a setting of the server: write keys as in its configuration file, such as jwtIssuer for --jwt-issuer',
      ),
      ...Object.entries(RESERVED_SETTINGS).map(([advice, keys]) =>
        refuse(`key in ${celList(keys)}`, `%s is set by the operator: ${advice}`),
      ),
      ...SECRET_KEYS.map((key) => refuse(`key == '${key}'`, `%s is a secret: set ${variableOf(key)} in spec.env`)),
    ),
  })
  .describe(
    'Any setting of the server, by its key in the configuration file, such as jwtIssuer, userAppendRate, audit or web. It overrides the same setting in settings. Settings that the operator controls are refused. A change restarts members one at a time.',
  );

/**
 * This rule checks the name of a variable. Settings in variables would escape the checks of
 * `config`.
 */
export const VARIABLE_RULE: Rule = {
  rule: ["!self.startsWith('GRAVEYAR_')", ...SECRET_KEYS.map((key) => `self == '${variableOf(key)}'`)].join(' || '),
  message: 'must not begin with GRAVEYAR_: put settings of the server into spec.config',
};
