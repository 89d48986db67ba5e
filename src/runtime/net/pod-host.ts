/**
 * Names of Kubernetes pods that have no stable one: the IP address with dashes, under a headless
 * Service, like `10-1-2-3.store-peers.shop.svc`. A wildcard certificate covers them, unlike IP
 * addresses. CoreDNS resolves them, but not every DNS server of Kubernetes does.
 */

/** The name of the pod with this address under the name of a Service. */
export function podHost(ip: string, service: string): string {
  return `${ip.replace(/:$/, ':0').replace(/[.:]/g, '-')}.${service}`;
}

/** The IPv4 address in the name of a pod; null for any other host. */
export function podAddressIn(host: string): string | null {
  return /^(\d{1,3}(?:-\d{1,3}){3})\.[^.]+\.[^.]+\.svc$/.exec(host)?.[1]?.replaceAll('-', '.') ?? null;
}
