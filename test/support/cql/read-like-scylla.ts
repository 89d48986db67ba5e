/**
 * Preload this file to let a process read from Cassandra in the way that it reads from ScyllaDB.
 * A hook does that, so that processes which use no database do not load its driver.
 */
import { registerHooks } from 'node:module';

const CONNECTION = new URL('../../../src/storage/cql/driver/cql-connection.ts', import.meta.url).href;
const CHANGE = `
  if (!('mergesSoundly' in CqlConnection.prototype)) throw new Error('read-like-scylla.ts is out of date');
  CqlConnection.prototype.mergesSoundly = () => Promise.resolve(false);`;

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (url !== CONNECTION) return loaded;
    return { ...loaded, source: Buffer.from(loaded.source as Uint8Array).toString() + CHANGE };
  },
});
