/**
 * What the server uses and Node 20 lacks. The bundler puts each export in the place of the function
 * that it is named after, so the globals of an application stay as they are.
 */
export { withResolvers as 'Promise.withResolvers' } from '../../lib/with-resolvers.ts';
export { fromAsync as 'Array.fromAsync', groupInMap as 'Map.groupBy', groupInObject as 'Object.groupBy' };

function groupInMap<K, T>(items: Iterable<T>, keyOf: (item: T, at: number) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const [at, item] of [...items].entries()) {
    const key = keyOf(item, at);
    const group = groups.get(key) ?? [];
    group.push(item);
    groups.set(key, group);
  }
  return groups;
}

function groupInObject<T>(items: Iterable<T>, keyOf: (item: T, at: number) => PropertyKey): object {
  return Object.setPrototypeOf(Object.fromEntries(groupInMap(items, keyOf)), null) as object;
}

async function fromAsync<T>(items: AsyncIterable<T>, map?: (item: T, at: number) => unknown): Promise<unknown[]> {
  const all: unknown[] = [];
  for await (const item of items) all.push(map === undefined ? item : await map(item, all.length));
  return all;
}
