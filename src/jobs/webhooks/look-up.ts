/**
 * Resolves the names of receivers without the thread pool. The system's resolver would block a
 * thread that appends need, for as long as a name server is silent. Node's DNS client needs no
 * thread, but knows neither the hosts file nor search domains, so this file adds both.
 */
import { Resolver } from 'node:dns/promises';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { onAbort } from '../../lib/flow/abort.ts';

/** Where names are looked up. Without `servers`, the system's name servers are asked. */
export interface NameSources {
  readonly directory: string;
  readonly servers?: readonly string[];
}

/**
 * Resolves to at least one address. Rejects if there is none, or when the signal is aborted. Calls
 * `onAlias` unless the name server confirms that the name has no CNAME record.
 */
export async function lookUp(
  host: string,
  sources: NameSources,
  signal: AbortSignal,
  onAlias?: () => void,
): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host];
  if (host === 'localhost') return ['127.0.0.1', '::1'];
  const listed = linesOf(`${sources.directory}/hosts`).flatMap(([address = '', ...names]) =>
    isIP(address) !== 0 && names.includes(host) ? address : [],
  );
  if (listed.length > 0) return listed;
  const search = linesOf(`${sources.directory}/resolv.conf`).findLast(([key]) => key === 'search' || key === 'domain');
  const longer = host.endsWith('.') ? [] : (search ?? []).slice(1).map((domain) => `${host}.${domain}`);
  const resolver = new Resolver({ timeout: 2_000, tries: 2 });
  if (sources.servers !== undefined) resolver.setServers(sources.servers);
  const forget = onAbort(signal, () => resolver.cancel());
  const codes = new Set<string | undefined>();
  const none = (error: unknown): string[] => {
    codes.add((error as NodeJS.ErrnoException).code);
    return [];
  };
  try {
    for (const name of host.includes('.') ? [host, ...longer] : [...longer, host]) {
      signal.throwIfAborted();
      const found = await Promise.all([resolver.resolve4(name).catch(none), resolver.resolve6(name).catch(none)]);
      if (found.flat().length === 0) continue;
      if (onAlias !== undefined && (await mayBeAlias(resolver, name))) onAlias();
      return found.flat();
    }
  } finally {
    forget();
  }
  throw new Error(`the name ${host} cannot be resolved (${[...codes].join(', ')})`);
}

function mayBeAlias(resolver: Resolver, name: string): Promise<boolean> {
  return resolver.resolveCname(name).then(
    (targets) => targets.length > 0,
    (error: unknown) => !['ENODATA', 'ENOTFOUND'].includes((error as NodeJS.ErrnoException).code ?? ''),
  );
}

/** Returns the words of each line, without comments. */
function linesOf(path: string): readonly (readonly string[])[] {
  const text = existsSync(path) ? readFileSync(path, 'latin1').toLowerCase() : '';
  return text.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/));
}
