/**
 * The webhooks of a server whose operator has allowed them. It decides whether a webhook may push,
 * and says in the status of its consumer group why not.
 */
import { isStoreError, notServing } from '../../domain/errors.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { withSubcode } from '../../domain/subcode.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { delay } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { AccessControl } from '../../security/access-control.ts';
import type { Caller } from '../../security/caller.ts';
import { readOwner } from '../../security/owner.ts';
import { FailureLog, isBug } from '../../runtime/telemetry/keep-trying.ts';
import type { WebhookObserver } from '../../runtime/telemetry/metrics/consumer-group-metrics.ts';
import { messageEvent } from '../../storage/record/wire-events.ts';
import type { GroupParts } from '../consumer-groups/group-runner.ts';
import type { GroupWebhooks, ServedGroup } from '../consumer-groups/served-group.ts';
import type { StoredWebhook, WebhookChange } from '../consumer-groups/state/webhook-record.ts';
import { configured } from './configure.ts';
import type { Network } from './connect.ts';
import { Pusher } from './pusher.ts';
import type { PusherParts } from './pusher.ts';
import { openReason, openSecrets } from './secrets.ts';
import type { Keys } from './secrets.ts';

export interface WebhooksOptions {
  readonly network: Network;
  /** Returns the keys, or why it cannot. So a missing file stops nothing but webhooks. */
  readonly readKeys: () => Keys | string;
  readonly access: Pick<AccessControl, 'ownerOf' | 'actingFor'>;
  readonly store: { readonly identity: StoreIdentity | null };
  /** The number of file descriptors for all webhooks. */
  readonly connectionsMax: number;
  readonly observer: WebhookObserver;
}

const RETRY_MILLIS = 1_000;
const SAVE_AGAIN = 'save the webhook again (graveyar groups webhook NAME)';
const NONE: ReadonlySet<string> = new Set();

export class Webhooks implements GroupWebhooks {
  readonly #options: WebhooksOptions;
  /** Each webhook reserves its connections, so a receiver that hangs takes none from others. */
  #reserved = 0;

  constructor(options: WebhooksOptions) {
    this.#options = options;
  }

  configure(change: WebhookChange, before: StoredWebhook | null, caller: Caller | null): StoredWebhook {
    const { network, readKeys, access, store } = this.#options;
    const keys = readKeys();
    if (typeof keys === 'string') {
      throw withSubcode(invalidArgument('webhook', `the server cannot use its ${keys}`), 'WEBHOOK_KEY_UNUSABLE');
    }
    if (store.identity === null) throw notServing('the store has no cluster yet');
    const webhook = configured(change, before, {
      keys,
      allowed: network.allowed,
      nowMicros: network.clock.nowMicros(),
    });
    return { ...webhook, owner: { ...access.ownerOf(caller) }, lineage: store.identity.lineage };
  }

  openReason(reason: string, content: Uint8Array | null): string {
    return openReason(reason, content === null ? null : messageEvent(content), () => {
      const keys = this.#options.readKeys();
      return typeof keys === 'string' ? [] : keys;
    });
  }

  visibleToOwner(webhook: StoredWebhook): ReturnType<GroupWebhooks['visibleToOwner']> {
    const owner = this.#options.access.actingFor(readOwner(webhook.owner));
    return {
      hidden: async (streamIds) => {
        try {
          await owner?.rights();
          return (await owner?.pipeline.visibility.hidden(streamIds)) ?? NONE;
        } catch (error) {
          // Nothing is pushed without an owner, and the events must wait for the next one.
          if (isStoreError(error) && error.is('PERMISSION_DENIED')) return NONE;
          throw error;
        }
      },
    };
  }

  async push(group: ServedGroup, webhook: StoredWebhook, parts: GroupParts, signal: AbortSignal): Promise<void> {
    const isOver = (): boolean => signal.aborted;
    const failures = new FailureLog('run a webhook', parts, { group: group.definition.name });
    while (!isOver()) {
      const error = await this.#run(group, webhook, parts, failures, signal).catch((failure: unknown) => failure);
      if (isBug(error) || !(isOver() || group.isChanging)) failures.failed(error);
      if (isOver()) break;
      const code = isStoreError(error) ? error.code : null;
      if (code === 'PERMISSION_DENIED') {
        const advice = `grant the right, or ${SAVE_AGAIN} to become its owner`;
        group.stalls.set('rights', `the webhook may not push: ${errorMessage(error)}; ${advice}`);
      } else if (!group.isChanging) {
        group.stalls.set('webhook', errorMessage(error));
      }
      await delay(parts.clock, RETRY_MILLIS, signal).catch(() => undefined);
    }
    if (group.isDeleted) this.#options.observer.forget(group.definition.name);
  }

  /** Pushes for as long as it can, and rejects with the reason why it cannot. */
  async #run(
    group: ServedGroup,
    webhook: StoredWebhook,
    parts: GroupParts,
    failures: FailureLog,
    signal: AbortSignal,
  ): Promise<never> {
    const { network, readKeys, access, store, connectionsMax, observer } = this.#options;
    const { name, source } = group.definition;
    if (webhook.lineage !== store.identity?.lineage) {
      throw new Error(`this store is a restored or forked copy; if it should push to ${webhook.url}, ${SAVE_AGAIN}`);
    }
    const keys = readKeys();
    if (typeof keys === 'string') throw new Error(keys);
    const secrets = openSecrets(webhook.sealed, keys);
    if (secrets === null) {
      throw new Error("no key in the leader's --webhook-key-file decrypts the webhook: give all members the same keys");
    }
    const owner = access.actingFor(readOwner(webhook.owner));
    const hidden: PusherParts['hidden'] = async (events) => {
      await owner?.groups.check('group-push', name, source);
      return owner?.pipeline.visibility.hidden(() => new Set(events.map(({ streamId }) => streamId))) ?? NONE;
    };
    await hidden([]);
    signal.throwIfAborted();
    if (this.#reserved + webhook.requestsMax > connectionsMax) {
      throw new Error(
        `all webhooks together may have ${connectionsMax} requests at once: lower the concurrent requests (--requests) of this or another webhook`,
      );
    }
    this.#reserved += webhook.requestsMax;
    let consumer: PusherParts['consumer'] | undefined;
    try {
      consumer = await group.join('webhook', webhook);
      signal.throwIfAborted();
      const { stalls } = group;
      stalls.set('webhook', null);
      failures.succeeded();
      const count = observer.of(name);
      const observe: PusherParts['observe'] = (outcome, millis) => {
        count(outcome, millis);
        if (outcome !== 'accepted' || signal.aborted) return;
        group.accepted = { requests: (group.accepted?.requests ?? 0) + 1, lastMicros: network.clock.nowMicros() };
      };
      // Receivers check the time of a signature, so it must not follow the clock of a test store.
      const { clock } = network;
      return await new Pusher({
        ...parts,
        clock,
        consumer,
        stalls,
        webhook,
        secrets,
        keys,
        network,
        hidden,
        observe,
      }).run();
    } finally {
      this.#reserved -= webhook.requestsMax;
      consumer?.leave(true);
    }
  }
}
