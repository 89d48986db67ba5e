/**
 * Who gets the page and the HTTP API with which settings.
 */
import { hostname } from 'node:os';
import { clientAddressOf } from '../config/advertised.ts';
import { risksOf } from '../config/exposure.ts';
import type { Settings } from '../config/settings.ts';
import { isEverywhere, parseHostPort } from '../net/host-port.ts';
import type { WebPolicy } from '../web/request-guard.ts';

const ONLY = 'the page and the HTTP API answer only on loopback';

/** The policy of a server. */
export function webPolicy(settings: Settings): WebPolicy {
  const { webHosts, authentication, metricsHost, tlsCertificate, tlsOptional } = settings;
  const own = [hostname(), metricsHost, parseHostPort(clientAddressOf(settings))?.host ?? ''];
  const setOf = (names: readonly string[]): Set<string> => new Set(names.map((name) => name.toLowerCase()));
  return {
    whyOnlyLoopback: whyOnlyLoopback(settings),
    needsTls: tlsCertificate !== null && !tlsOptional,
    authentication,
    ownHosts: setOf(own.filter((name) => name !== '' && !isEverywhere(name))),
    webHosts: setOf(webHosts ?? []),
  };
}

function whyOnlyLoopback(settings: Settings): string | null {
  const { web, insecure, kubernetesPod, kubernetesPodIp } = settings;
  if (web === 'loopback') return `${ONLY} (--web loopback)`;
  // Network policies admit scrapers to this port, who need not be clients of the store.
  if (web === 'auto' && (kubernetesPod !== null || kubernetesPodIp !== null))
    return `${ONLY}; use kubectl port-forward`;
  // The risks that gRPC would take if other machines could reach it.
  const isProtected = risksOf({ ...settings, host: '::' }).every((risk) => risk === 'no-member-tls');
  if (isProtected || insecure) return null;
  return `${ONLY}; for other machines, set up TLS and --authentication, or accept the risk with --insecure`;
}
