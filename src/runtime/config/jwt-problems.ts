/**
 * Cross-checks the settings for JSON Web Tokens. Pure.
 */
import { isTrustedUrl, isWebUrl } from '../net/web-url.ts';
import { flagOf } from './setting.ts';
import type { Settings } from './settings.ts';

const FOR_URLS = ['jwtKeysTokenFile', 'jwtKeysAuthority'] as const;

/** What is wrong with the settings for JWTs; empty: nothing. */
export function jwtProblems(settings: Settings): readonly string[] {
  const { jwtIssuer: issuer, jwtAudience, jwtKeys: keys, authentication } = settings;
  if (issuer === null) {
    const given = (['jwtAudience', 'jwtKeys', 'jwtRoles', ...FOR_URLS] as const).filter(
      (key) => settings[key] !== null,
    );
    return given.map((key) => `${flagOf(key)}: needs --jwt-issuer`);
  }
  const problems: string[] = [];
  if (!authentication) problems.push('--jwt-issuer: needs --authentication');
  if (jwtAudience === null) {
    problems.push('--jwt-issuer: needs --jwt-audience, because tokens for other services must not be valid here');
  }
  const [flag, url] = keys === null ? ['--jwt-issuer', issuer] : ['--jwt-keys', keys];
  if ((keys === null || isWebUrl(keys)) && !isTrustedUrl(url)) {
    problems.push(`${flag}: must be an https URL, because forged keys would let an attacker impersonate any user`);
  }
  const unused = keys === null || isWebUrl(keys) ? [] : FOR_URLS.filter((key) => settings[key] !== null);
  return [...problems, ...unused.map((key) => `${flagOf(key)}: has no effect when --jwt-keys is a file`)];
}
