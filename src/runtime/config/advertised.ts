/**
 * Where others reach a member of a cluster, as its settings say.
 */
import { isEverywhere, parseHostPort, printHostPort } from '../net/host-port.ts';
import { podHost } from '../net/pod-host.ts';
import type { Settings } from './settings.ts';

const DEFAULT_PEER_PORT = 4002;

/** The address of this member in `--initial-members`, if it is there. */
function listedAddress({ initialMembers, name }: Settings): string | null {
  return initialMembers?.find((member) => member.name === name)?.address ?? null;
}

/** Whether the server opens a port for other members. */
export function hasPeerPort({ initialMembers, join, waitForCluster, peerPort }: Settings): boolean {
  return initialMembers !== null || join !== null || waitForCluster || peerPort !== null;
}

/** The address on which a member listens for others. */
export function peerHostOf({ peerHost, host }: Settings): string {
  return peerHost ?? host;
}

/** The port on which a member listens for others. */
export function peerPortOf(settings: Settings): number {
  const listed = listedAddress(settings);
  return settings.peerPort ?? (listed === null ? undefined : parseHostPort(listed)?.port) ?? DEFAULT_PEER_PORT;
}

/** The `host:port` at which other members reach this one. */
export function peerAddressOf(settings: Settings): string {
  return (
    settings.advertisePeer ??
    listedAddress(settings) ??
    printHostPort({ host: peerHostOf(settings), port: peerPortOf(settings) })
  );
}

/**
 * The `host:port` at which clients reach this member. A member that listens on all addresses is at
 * the host where the other members reach it.
 */
export function clientAddressOf(settings: Settings): string {
  const { advertiseClient, kubernetesPodIp, host, port } = settings;
  if (advertiseClient !== null) {
    return kubernetesPodIp === null ? advertiseClient : podHost(kubernetesPodIp, advertiseClient);
  }
  const peerHost = parseHostPort(peerAddressOf(settings))?.host ?? host;
  return printHostPort({ host: isEverywhere(host) ? peerHost : host, port });
}
