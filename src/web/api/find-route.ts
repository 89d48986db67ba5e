/**
 * Finds the route of a request. Paths are compared as they were sent: `%2F` is part of a name.
 */
import type { HttpRefusal } from '../refusal.ts';
import { OPENAPI_PATH } from './openapi.ts';
import { API_PREFIX, ROUTES } from './routes.ts';
import type { ApiRoute } from './routes.ts';

const PATTERNS = ROUTES.map((route) => ({
  route,
  pattern: new RegExp(`^${API_PREFIX}${route.path.replace(/\{\w+\}/g, '([^/]+)')}$`),
}));

/** Returns the route with the encoded values in its path, or why there is none. */
export function findRoute(
  verb: string,
  path: string,
): { readonly route: ApiRoute; readonly values: string[] } | HttpRefusal {
  const verbs: string[] = [];
  for (const { route, pattern } of PATTERNS) {
    const match = pattern.exec(path);
    if (match === null) continue;
    if (route.verb === verb) return { route, values: match.slice(1) };
    verbs.push(route.verb);
    if (route.verb === 'GET') verbs.push('HEAD');
  }
  if (verbs.length === 0) {
    const message = `there is no such route; write "/" in a name as %2F, and see ${OPENAPI_PATH}`;
    return { status: 404, code: 'UNIMPLEMENTED', message };
  }
  const allow = verbs.join(', ');
  return { status: 405, code: 'UNIMPLEMENTED', message: `this path has no ${verb}, only ${allow}`, headers: { allow } };
}
