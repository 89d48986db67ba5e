/**
 * The standard health service (grpc.health.v1): whether the server accepts calls. Watchers get
 * every change in order, and their calls end when the server stops.
 */
import { status as Code } from '@grpc/grpc-js';
import { limits } from '../domain/limits.ts';
import { validateText } from '../domain/validate/validate-text.ts';
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthCheckResponse_ServingStatus as ServingStatus,
  HealthListResponse,
} from '../wire/gen/grpc/health/v1/health.ts';
import { CLUSTER_SERVICE } from '../wire/headers.ts';
import { decodeRequest } from '../wire/request-reader.ts';
import { ProtocolError } from '../wire/status.ts';

/** An empty service name means the whole server. */
const WHOLE_SERVER = '';

/** The status of a server. All its services have the same status. */
export class Health {
  readonly #services: ReadonlySet<string>;
  readonly #clusterId: () => string;
  readonly #watchers = new Set<() => void>();
  #status: ServingStatus = ServingStatus.NOT_SERVING;

  /** `services` are the full names of the services. The initial status is NOT_SERVING. */
  constructor(services: readonly string[], clusterId = (): string => '') {
    this.#clusterId = clusterId;
    this.#services = new Set([WHOLE_SERVER, ...services]);
  }

  /** Changes the status, and notifies the watchers. */
  setServing(serving: boolean): void {
    this.#status = serving ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
    for (const wake of [...this.#watchers]) wake();
  }

  /** The status of a service. Throws NOT_FOUND for an unknown service, as the protocol requires. */
  check(service: string): ServingStatus {
    if (this.#services.has(service)) return this.#status;
    if (service.startsWith(CLUSTER_SERVICE))
      return service === CLUSTER_SERVICE + this.#clusterId() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
    throw new ProtocolError(Code.NOT_FOUND, `there is no service "${service}"`);
  }

  /** Returns the HealthListResponse message, with the status of every service. */
  list(): Uint8Array {
    const statuses = Object.fromEntries([...this.#services].map((name) => [name, { status: this.#status }]));
    return HealthListResponse.encode({ statuses }).finish();
  }

  /**
   * Yields the current status of a service and every change. Throws the signal's reason when it is
   * aborted.
   */
  async *watch(service: string, signal: AbortSignal): AsyncGenerator<ServingStatus, void, undefined> {
    let last: ServingStatus | null = null;
    while (!signal.aborted) {
      const status = this.#services.has(service) ? this.#status : ServingStatus.SERVICE_UNKNOWN;
      if (status === last) {
        await this.#change(signal);
      } else {
        last = status;
        yield status;
      }
    }
    throw signal.reason;
  }

  /** Resolves at the next change, or when the signal is aborted. */
  #change(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#watchers.delete(wake);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.#watchers.add(wake);
      signal.addEventListener('abort', wake, { once: true });
    });
  }
}

/** The service name in a HealthCheckRequest message. Throws INVALID_ARGUMENT. */
export function readHealthRequest(message: Uint8Array): string {
  const { service } = decodeRequest(HealthCheckRequest, message);
  validateText(service, 0, limits.streamIdBytes, () => 'service');
  return service;
}

/** The HealthCheckResponse message. */
export function encodeHealth(status: ServingStatus): Uint8Array {
  return HealthCheckResponse.encode({ status }).finish();
}
