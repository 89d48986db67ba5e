/**
 * Reports the risks that a server takes with `--insecure`, in the log and as a metric, and that of
 * `--cql-accept-unsynced` in the log.
 */
import { peerHostOf } from '../../runtime/config/advertised.ts';
import { describeRisks, RISKS, risksOf, UNSYNCED } from '../../runtime/config/exposure.ts';
import type { Settings } from '../../runtime/config/settings.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { MetricsRegistry } from '../../runtime/telemetry/metrics/metrics-registry.ts';

/** Returns the risks, which the Cluster service reports too. */
export function reportRisks(settings: Settings, registry: MetricsRegistry, logger: Logger): readonly string[] {
  const risks = risksOf(settings);
  const help = '1 for each risk that this server takes because of --insecure, 0 for the others.';
  const metric = registry.fastNumber('gauge', 'insecure', help);
  for (const risk of Object.keys(RISKS)) {
    metric.add({ risk }).value = risks.some((taken) => taken === risk) ? 1 : 0;
  }
  if (risks.length > 0) {
    const message = `other machines can reach this server, and it has ${describeRisks(risks)} (--insecure)`;
    logger.warn(message, { host: settings.host, peerHost: peerHostOf(settings), risks });
  }
  if (settings.storage !== 'cql' || !settings.cqlAcceptUnsynced) return risks;
  logger.warn(UNSYNCED.text);
  return [...risks, UNSYNCED.risk];
}
