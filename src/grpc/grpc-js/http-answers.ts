/**
 * What the client ports answer in place of KurrentDB's HTTP API. Only its health check is served.
 * Every other request is told our command or route for the purpose. Pure.
 */
import type { HttpAnswers } from './http-requests.ts';

const HEALTH_CHECK = /^\/health\/live\/?(?:\?(.*))?$/iu;

const orRoute = (commands: string, route: string): string => `use ${commands}, or ${route} on the HTTP port`;

/** The first segments of KurrentDB's paths, and what we have for them. The first match counts. */
const HINTS: readonly (readonly [RegExp, string])[] = [
  [/^\/(?:gossip|admin\/node)\b/iu, orRoute('`graveyar cluster`', '/api/v1/cluster')],
  [/^\/(?:stats|metrics|histogram)\b/iu, 'use /metrics on the HTTP port'],
  [/^\/(?:health|ping)\b/iu, 'use GET /health/live here, or /livez and /readyz on the HTTP port'],
  [/^\/info\b/iu, orRoute('`graveyar cluster status`', '/api/v1/server')],
  [/^\/streams\b/iu, orRoute('`graveyar read`, `graveyar append` and `graveyar stream`', '/api/v1/streams')],
  [/^\/subscriptions\b/iu, orRoute('`graveyar groups`', '/api/v1/groups')],
  [/^\/projections?\b/iu, orRoute('`graveyar projections`', '/api/v1/projections')],
  [/^\/users\b/iu, orRoute('`graveyar users`', '/api/v1/users')],
  [/^\/admin\/scavenge\b/iu, 'the server reclaims the space of removed events by itself'],
  [/^\/admin\b/iu, 'use `graveyar cluster` to manage members, and SIGTERM to stop a server'],
];

const GENERAL_HINT = 'the web page, the routes of /api/v1 and /metrics are on the HTTP port';

/** `isLive` says whether the server has been ready since its start. */
export function kurrentHttpAnswers(isLive: () => boolean): HttpAnswers {
  return (method, target) => {
    const check = method === 'GET' || method === 'HEAD' ? HEALTH_CHECK.exec(target) : null;
    if (check !== null) return isLive() ? live(check[1]) : { status: 503, text: 'the server is not ready yet\n' };
    const hint = HINTS.find(([path]) => path.test(target))?.[1] ?? GENERAL_HINT;
    const ports = 'The HTTP port is --metrics-port (4001 by default); --web-port moves the web page and /api/v1.';
    return { status: 404, text: `This port serves gRPC, and not KurrentDB's HTTP API: ${hint}.\n${ports}\n` };
  };
}

/** Like KurrentDB, this ignores a `liveCode` that is no integer. */
function live(query = ''): ReturnType<HttpAnswers> {
  const code = new URLSearchParams(query).get('liveCode') ?? '';
  const status = /^-?\d+$/u.test(code) ? Number(code) : 204;
  if (status >= 200 && status <= 599) return { status, text: '' };
  return { status: 400, text: 'liveCode must be a status from 200 to 599\n' };
}
