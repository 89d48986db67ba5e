// Which changes of a webhook end the overlap of its signing secrets, and a change without a key.
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { configured } from '../../../../src/jobs/webhooks/configure.ts';
import { openSecrets, readKeys } from '../../../../src/jobs/webhooks/secrets.ts';
import type { StoredWebhook, WebhookChange } from '../../../../src/jobs/consumer-groups/state/webhook-record.ts';
import { Webhooks } from '../../../../src/jobs/webhooks/webhooks.ts';
import type { WebhooksOptions } from '../../../../src/jobs/webhooks/webhooks.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { parseDestination } from '../../../../src/runtime/net/destinations.ts';
import { expectSubcode } from '../../../support/subcodes.ts';

const DAY = 86_400e6;
const keys = ['k'.repeat(32)] as const;
const allowed = [defined(parseDestination('127.0.0.1:1'), 'a destination')];
const secretOf = (byte: number): string => Buffer.alloc(32, byte).toString('base64');

function changed(change: WebhookChange, before: StoredWebhook | null, nowMicros: number): StoredWebhook {
  return configured(change, before, { keys, allowed, nowMicros }) as StoredWebhook;
}

it.each<readonly [string, WebhookChange, number, number]>([
  ['another setting', { batchMax: 2 }, 2, DAY],
  ['a repeated rotation', { secret: secretOf(2), overlapMillis: 1000 }, 2, DAY],
  ['a repeated rotation without an overlap', { secret: secretOf(2), overlapMillis: 0 }, 1, 0],
  ['the end of the overlap', { overlapMillis: 0 }, 1, 0],
])('%s, while the clock is 60 days ahead', (_, change, secrets, overlapUntil) => {
  const first = changed({ url: 'http://127.0.0.1:1/', secret: secretOf(1) }, null, 0);
  const after = changed(change, changed({ secret: secretOf(2) }, first, 0), 60 * DAY);
  expect([openSecrets(after.sealed, keys)?.signing.length, after.overlapUntil]).toEqual([secrets, overlapUntil]);
});

it('tells operators of every release that the key of the server is to blame', async () => {
  const webhooks = new Webhooks({
    readKeys: () => readKeys(join(import.meta.dirname, 'missing.key')),
  } as WebhooksOptions);
  const configuring = Promise.resolve().then(() => webhooks.configure({}, null, null));
  await expectSubcode(configuring, 'WEBHOOK_KEY_UNUSABLE');
});
