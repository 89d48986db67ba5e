/**
 * Tells Prometheus whether a restore advances. A restore takes the place of its server for hours,
 * and the alerts would report that member as down.
 *
 * Invariant: a restore that stands still is only reported here, never ended. Requests to the
 * archive have their own deadlines, and a process cannot exit while its disk hangs.
 */
import { Gauge, Registry } from '@prometheus-io/client';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import { MiB } from '../../lib/sizes.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import { createHttpServer } from '../../runtime/telemetry/http-server.ts';
import type { HttpServer } from '../../runtime/telemetry/http-server.ts';
import { METRIC_PREFIX } from '../../runtime/telemetry/metrics/metrics-registry.ts';
import { createPinoLogger } from '../../runtime/telemetry/pino-logger.ts';

/** A restore stands still after this time without progress. */
export const SILENCE_MILLIS = 300_000;
const BLOCK_BYTES = 512;

export class RestoreMetrics {
  readonly #registry = new Registry();
  readonly #clock: Clock;
  /** The start is no progress, because Kubernetes starts a failing restore again and again. */
  #advancedAt = -Infinity;

  /** `writtenBytes` returns how much this process has written to disks. */
  constructor(clock: Clock, writtenBytes = (): number => BLOCK_BYTES * process.resourceUsage().fsWrite) {
    this.#clock = clock;
    let counted = writtenBytes();
    const gauge = new Gauge({
      name: `${METRIC_PREFIX}restore_advancing`,
      help: '1 if the restore has made progress in the last 5 minutes.',
      registers: [this.#registry],
      collect: (): void => {
        // The compactions and erasures at the end count no events, but they write.
        if (writtenBytes() - counted >= MiB) {
          counted = writtenBytes();
          this.advanced();
        }
        gauge.set(Number(clock.monotonicMillis() - this.#advancedAt < SILENCE_MILLIS));
      },
    });
  }

  /** Notes that the restore has read or written more events. */
  advanced(): void {
    this.#advancedAt = this.#clock.monotonicMillis();
  }

  /** Returns the metrics in the text format of Prometheus. */
  print(): Promise<string> {
    return this.#registry.metrics();
  }

  /** Serves /metrics at `host:port` until the caller stops the server. */
  async serve(address: string): Promise<HttpServer> {
    const place = parseHostPort(address);
    if (place === null) throw new CommandFailure('GRAVEYAR_RESTORE_METRICS: must be like 127.0.0.1:4001', EXIT.usage);
    const server = createHttpServer({
      ...place,
      metrics: { contentType: this.#registry.contentType, print: () => this.print() },
      notReady: () => 'restoring a backup',
      logger: createPinoLogger({ level: 'error', format: 'json' }),
    });
    await server.start();
    return server;
  }
}
