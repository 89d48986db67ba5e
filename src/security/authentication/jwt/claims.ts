/**
 * Finds names and groups in the claims of a JWT, as issuers lay them out. Pure.
 */

/**
 * Returns the claim with this name or at this path, or undefined if there is none. Each name of a
 * path may contain dots, like `kubernetes.io` in `kubernetes.io.namespace`. Longer names come
 * first.
 */
export function claimAt(claims: unknown, path: string): unknown {
  if (typeof claims !== 'object' || claims === null) return undefined;
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const name = path.slice(0, end);
    if (!Object.hasOwn(claims, name)) continue;
    const member = (claims as Readonly<Record<string, unknown>>)[name];
    const found = end === path.length ? member : claimAt(member, path.slice(end + 1));
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * The strings in a claim. Only scopes are separated by spaces (RFC 8693, section 4.2; `scp` at
 * Entra): a member of the group "former admins" is no member of "admins".
 */
export function textsAt(claims: unknown, path: string): readonly string[] {
  const found = claimAt(claims, path);
  if (typeof found === 'string') return /(^|\.)(scope|scp)$/.test(path) ? [found, ...found.split(' ')] : [found];
  return Array.isArray(found) ? found.filter((text) => typeof text === 'string') : [];
}
