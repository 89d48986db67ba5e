/**
 * Decides from the settings who gets the page and the HTTP API. They never serve more machines than
 * gRPC does. Once gRPC listens, `host` is the address that its name has resolved to.
 */
import { hostname } from 'node:os';
import { clientAddressOf } from '../runtime/config/advertised.ts';
import { describeRisks, risksOf } from '../runtime/config/exposure.ts';
import type { Settings } from '../runtime/config/settings.ts';
import { isEverywhere, isLoopback, parseHostPort, printHostPort } from '../runtime/net/host-port.ts';
import type { BoundAddress } from '../runtime/net/listen.ts';
import { whyClosedAt } from '../web/request-guard.ts';
import type { WebPolicy } from '../web/request-guard.ts';

const ONLY = 'the web page and the HTTP API answer only on loopback';

/** The policy of a server. */
export function webPolicy(settings: Settings): WebPolicy {
  const { webHosts, authentication, metricsHost, tlsCertificate, tlsOptional } = settings;
  const own = [hostname(), metricsHost, parseHostPort(clientAddressOf(settings))?.host ?? ''];
  const setOf = (names: readonly string[]): Set<string> => new Set(names.map((name) => name.toLowerCase()));
  return {
    whyOnlyLoopback: whyOnlyLoopback(settings),
    grpcHost: settings.host,
    needsTls: tlsCertificate !== null && !tlsOptional,
    authentication,
    ownHosts: setOf(own.filter((name) => name !== '' && !isEverywhere(name))),
    webHosts: setOf(webHosts ?? []),
  };
}

/** The address on which `--web-port` listens: that of gRPC, unless only loopback is served. */
export function webHostOf(settings: Settings): string {
  return isLoopback(settings.host) || whyOnlyLoopback(settings) === null ? settings.host : '127.0.0.1';
}

/** The address of the page, for the log. It is undefined if nobody gets the page. */
export function pageAddress(settings: Settings, bound: BoundAddress): string | undefined {
  const host = isEverywhere(bound.host) ? '127.0.0.1' : bound.host;
  if (settings.web === 'off' || !(isLoopback(host) || isOpenToOthers(settings, host))) return undefined;
  return `${settings.tlsCertificate === null ? 'http' : 'https'}://${printHostPort({ ...bound, host })}/`;
}

/** What to log if the metrics port gives other machines the API without protection, else null. */
export function webWarning(settings: Settings, { host }: BoundAddress): string | null {
  const risks = risksOf(settings).filter((risk) => risk !== 'no-member-tls');
  if (settings.web === 'off' || settings.webPort !== null) return null;
  if (risks.length === 0 || !isOpenToOthers(settings, host)) return null;
  return `the metrics port serves all events to other machines too, with ${describeRisks(risks)} (--insecure); if it is meant for scrapers alone, set --web loopback or --web-port`;
}

function isOpenToOthers(settings: Settings, boundHost: string): boolean {
  const address = isEverywhere(boundHost) ? settings.host : boundHost;
  return !isLoopback(address) && whyClosedAt(address, webPolicy(settings)) === null;
}

function whyOnlyLoopback(settings: Settings): string | null {
  const { web, host, kubernetesPod, kubernetesPodIp } = settings;
  if (web === 'loopback') return `${ONLY} (--web loopback)`;
  // Network policies admit scrapers to this port, who need not be clients of the store.
  if (web === 'auto' && (kubernetesPod !== null || kubernetesPodIp !== null))
    return `${ONLY}; use kubectl port-forward`;
  // Where gRPC is open to other machines, a server starts only with protection or --insecure.
  return isLoopback(host) ? `${ONLY}, like gRPC (--host)` : null;
}
