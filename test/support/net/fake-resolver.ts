/**
 * Replaces the name resolution of this process. Only for test files with a process of their own.
 */
import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';

/** From now on, `resolve` gives the IPv4 addresses of every name. */
export function resolveNamesWith(resolve: (name: string) => Promise<readonly string[]>): void {
  Reflect.set(dns, 'lookup', async (name: string) => (await resolve(name)).map((address) => ({ address, family: 4 })));
  syncBuiltinESMExports();
}
