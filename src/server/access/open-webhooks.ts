/**
 * Sets up webhooks, if the settings allow any destination.
 */
import type { Settings } from '../../runtime/config/settings.ts';
import { readKeys } from '../../jobs/webhooks/secrets.ts';
import { Webhooks } from '../../jobs/webhooks/webhooks.ts';
import type { WebhooksOptions } from '../../jobs/webhooks/webhooks.ts';
import type { Clock } from '../../lib/clock.ts';
import { parseDestination } from '../../runtime/net/destinations.ts';
import type { ProxyEnvironment } from '../../runtime/net/proxy.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { createWebhookMetrics } from '../../runtime/telemetry/metrics/consumer-group-metrics.ts';
import type { MetricsRegistry } from '../../runtime/telemetry/metrics/metrics-registry.ts';
import { openFilesMax, webhookDescriptors } from '../resources/descriptor-plan.ts';

interface WebhookParts extends Pick<WebhooksOptions, 'access' | 'store'> {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly environment: ProxyEnvironment;
  readonly registry: MetricsRegistry;
}

/** Returns null if webhooks are off. */
export function openWebhooks(
  { webhookAllow, webhookKeyFile: keyFile }: Settings,
  parts: WebhookParts,
): Webhooks | null {
  const { clock, logger, environment, registry, access, store } = parts;
  const observer = createWebhookMetrics(registry);
  if (webhookAllow === null || keyFile === null) return null;
  const keys = readKeys(keyFile);
  if (typeof keys === 'string') logger.warn('webhooks cannot push until their key can be read', { reason: keys });
  const allowed = webhookAllow.flatMap((entry) => parseDestination(entry) ?? []);
  const network = { allowed, environment, clock, names: { directory: '/etc' } };
  return new Webhooks({
    network,
    readKeys: () => readKeys(keyFile),
    access,
    store,
    observer,
    connectionsMax: webhookDescriptors(openFilesMax()),
  });
}
