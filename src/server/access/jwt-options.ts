/**
 * Converts the settings for JWTs into what the access control needs.
 */
import type { Settings } from '../../runtime/config/settings.ts';
import type { AccessControlOptions } from '../../security/access-control.ts';
import { keySource } from '../../security/authentication/jwt/key-source.ts';

/** Null: no JWTs are accepted. */
export function jwtOptions(settings: Settings): NonNullable<AccessControlOptions['jwt']> | null {
  const { jwtIssuer: issuer, jwtAudience: audience, jwtKeys, jwtUserClaim, jwtRolesClaim, jwtRoles } = settings;
  if (issuer === null || audience === null) return null;
  const claims = { userClaim: jwtUserClaim, rolesClaim: jwtRolesClaim, roles: jwtRoles ?? new Map<string, string>() };
  const files = { token: settings.jwtKeysTokenFile, authority: settings.jwtKeysAuthority };
  return { rules: { issuer, audience, ...claims }, keys: keySource(issuer, jwtKeys, files) };
}
