/**
 * Scripts that several tests of server projections use, and short ways to feed and read them.
 */
import type { GraveyarClient, ServerProjection } from '../../../src/client/index.ts';
import { eventually } from '../eventually.ts';

/** Collects the data of the events, and then runs `more` with the state `s` and the event `e`. */
export function collecting(source: string, more = ''): string {
  return `${source}.when({ $init: () => ({ all: [] }), $any(s, e) { s.all.push(e.data.v);\n${more} } })`;
}

/** Appends one event for each value, and returns the last position. */
export async function add(client: GraveyarClient, streamId: string, ...values: unknown[]): Promise<number> {
  return (
    await client.append(
      streamId,
      values.map((v) => ({ type: 'added', data: { v } })),
    )
  ).lastPosition;
}

/**
 * Returns what a partition of a {@link collecting} script has, once the projection has caught up.
 */
export async function collected(client: GraveyarClient, name: string, partition = ''): Promise<unknown[] | undefined> {
  return (await client.serverProjections.state<{ all: unknown[] }>(name, { partition, atLeast: 'end' })).state?.all;
}

/** Returns the data of the events in the streams with this prefix, as text. */
export async function texts(client: GraveyarClient, prefix: string): Promise<string[]> {
  const events = await client.readAll({ filter: { kind: 'stream-prefix', prefix } }).toArray();
  return events.map(({ data }) => Buffer.from(data).toString());
}

/** Waits until the projection has the status, and returns it. */
export async function inStatus(
  { serverProjections }: GraveyarClient,
  name: string,
  status: ServerProjection['status'],
): Promise<ServerProjection> {
  await eventually(`${name} to be ${status}`, async () => (await serverProjections.get(name)).status === status);
  return serverProjections.get(name);
}
