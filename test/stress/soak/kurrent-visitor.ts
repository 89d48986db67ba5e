/**
 * KurrentDB's client in a soak. One client serves all visits, because its `dispose` ends only its
 * calls. The connection of each disposed client would stay open, and look like a leak.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import kurrent from '@kurrent/kurrentdb-client';
import { ADMIN, WAIT_MILLIS } from './soak-cluster.ts';
import type { SoakCluster } from './soak-cluster.ts';

const STREAM = 'kurrent';

export class KurrentVisitor {
  readonly #client: kurrent.KurrentDBClient;

  constructor({ members, caFile }: SoakCluster) {
    const hosts = members.nodes.map(({ address }) => address).join();
    const timeouts = ['defaultDeadline', 'gossipTimeout', 'keepAliveTimeout'].map((name) => `${name}=${WAIT_MILLIS}`);
    const url = `kurrentdb://${ADMIN.username}:${ADMIN.password}@${hosts}?tlsCaFile=${caFile}&${timeouts.join('&')}`;
    this.#client = kurrent.KurrentDBClient.connectionString(url);
  }

  /**
   * Appends an event, and receives it through a subscription and through a new group, which it then
   * deletes. `meanwhile` runs while the group exists.
   */
  async visit(group: string, meanwhile: () => Promise<unknown>): Promise<void> {
    const client = this.#client;
    const sent = kurrent.jsonEvent({ type: 'visited', data: {} });
    const { nextExpectedRevision: startFrom } = await client.appendToStream(STREAM, sent);
    const settings = kurrent.persistentSubscriptionToStreamSettingsFromDefaults({ startFrom });
    await client.createPersistentSubscriptionToStream(STREAM, group, settings);
    for (const subscription of [
      client.subscribeToStream(STREAM, { fromRevision: startFrom === 0n ? 'start' : startFrom - 1n }),
      client.subscribeToPersistentSubscriptionToStream(STREAM, group),
    ]) {
      const signal = AbortSignal.timeout(WAIT_MILLIS);
      const [{ event }] = (await once(subscription, 'data', { signal })) as [kurrent.ResolvedEvent];
      assert.equal(event?.id, sent.id);
      await subscription.unsubscribe();
    }
    await meanwhile();
    await client.deletePersistentSubscriptionToStream(STREAM, group);
  }

  close(): Promise<void> {
    return this.#client.dispose();
  }
}
