/**
 * Finds the settings of a server that are valid, but have no effect. Nothing here does I/O.
 */
import { isEverywhere } from '../../net/host-port.ts';
import { hasPeerPort } from '../advertised.ts';
import { flagOf, variableOf } from '../setting.ts';
import { SETTING_KEYS, settingOf } from '../settings.ts';
import type { SettingKey, Settings } from '../settings.ts';

const CQL_KEYS = SETTING_KEYS.filter((key) => key.startsWith('cql'));

/** Returns a warning for each setting that differs from its default, and that nothing uses. */
export function unusedSettingWarnings(settings: Settings): readonly string[] {
  const warnings: string[] = [];
  const unused = (condition: string, keys: readonly SettingKey[]): void => {
    for (const key of keys) {
      const { schema, fallback, flagless } = settingOf(key);
      if (settings[key] === schema.parse(fallback)) continue;
      warnings.push(`${flagless === true ? variableOf(key) : flagOf(key)} has no effect ${condition}`);
    }
  };
  if (settings.storage === 'cql') {
    unused('with --storage cql', ['owner', 'heal', 'segmentSize', 'logSize', 'diskReserve']);
    if (settings.cqlUsername === null) unused('without --cql-username', ['cqlPassword', 'cqlPasswordFile']);
  } else {
    unused('without --storage cql', CQL_KEYS);
  }
  // A server that listens on all addresses derives its client address from these two settings.
  if (!hasPeerPort(settings) && !isEverywhere(settings.host)) {
    unused('without --peer-port, --initial-members, --join or --wait-for-cluster', ['peerHost', 'advertisePeer']);
  }
  if (settings.jwtIssuer === null) unused('without --jwt-issuer', ['jwtUserClaim', 'jwtRolesClaim']);
  if (!settings.authentication) unused('without --authentication', ['trustedProxies']);
  if (settings.web === 'off') unused('with --web off', ['webPort', 'webHosts', 'storeName']);
  if (settings.kubernetesPod === null) unused('without --kubernetes-pod', ['kubernetesCredentials']);
  return warnings;
}
