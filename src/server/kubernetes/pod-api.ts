/**
 * A client for the part of the Kubernetes API that a member uses: reading the pods of its namespace
 * and changing their labels and annotations. Each call has a deadline, its own connection (calls
 * are rare) and a limit on the size of the response. Does not interpret labels. Three kinds of
 * calls do not justify loading the Kubernetes client.
 */
import { request } from 'node:https';
import type { RequestOptions } from 'node:https';
import * as z from 'zod';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { ApiServerAddress } from './service-account.ts';
import { readCredentials } from './service-account.ts';

const WORDS = z.record(z.string(), z.string()).default({});
const LIFE = { uid: z.string(), deletionTimestamp: z.string().nullable().default(null) };
const POD = z.object({
  metadata: z.object({ name: z.string(), resourceVersion: z.string(), labels: WORDS, annotations: WORDS, ...LIFE }),
});
const PODS = z.object({ items: z.array(POD).nullable() });

/** The fields of a pod that members use. */
export interface Pod {
  readonly name: string;
  readonly uid: string;
  readonly deletionTimestamp: string | null;
  /** Changes with every change of the pod. */
  readonly resourceVersion: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

/** New values. Null removes a label or annotation. */
export interface PodChange {
  readonly labels: Readonly<Record<string, string | null>>;
  readonly annotations: Readonly<Record<string, string | null>>;
}

/** The API server responded with an error status. */
export class PodApiError extends Error {
  override readonly name = 'PodApiError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export interface PodApiOptions {
  readonly server: ApiServerAddress;
  /** The service account's directory, see service-account.ts. */
  readonly credentialsDirectory: string;
  readonly clock: Clock;
}

/** The deadline of a call. */
const CALL_MILLIS = 2_000;
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024;
const MERGE_PATCH = 'application/merge-patch+json';

/**
 * Reads and patches the pods of this process's namespace. Methods reject with PodApiError, or with
 * the error of the connection.
 */
export class PodApi {
  readonly #options: PodApiOptions;

  constructor(options: PodApiOptions) {
    this.#options = options;
  }

  async get(name: string, signal: AbortSignal): Promise<Pod> {
    return podOf(POD.parse(await this.#call('GET', `/${encodeURIComponent(name)}`, null, signal)));
  }

  /** Returns the pods with these labels, at most 100. */
  async list(labels: Readonly<Record<string, string>>, signal: AbortSignal): Promise<readonly Pod[]> {
    const selector = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
    const query = new URLSearchParams({ labelSelector: selector.join(','), limit: '100' });
    return (PODS.parse(await this.#call('GET', `?${query.toString()}`, null, signal)).items ?? []).map(podOf);
  }

  /** Patches a pod. With `resourceVersion`, fails with status 409 if the pod has changed since. */
  async change(name: string, change: PodChange, signal: AbortSignal, resourceVersion?: string): Promise<void> {
    const metadata = { ...change, ...(resourceVersion === undefined ? {} : { resourceVersion }) };
    await this.#call('PATCH', `/${encodeURIComponent(name)}`, JSON.stringify({ metadata }), signal);
  }

  #call(method: string, path: string, body: string | null, signal: AbortSignal): Promise<unknown> {
    const { server, clock, credentialsDirectory } = this.#options;
    const late = (): Error => new Error(`the API server did not respond within ${describeDuration(CALL_MILLIS)}`);
    return withDeadline(clock, CALL_MILLIS, signal, late, async (own) => {
      const { namespace, token, authority } = await readCredentials(credentialsDirectory);
      const headers = {
        authorization: `Bearer ${token}`,
        accept: 'application/json',
        ...(body === null ? {} : { 'content-type': MERGE_PATCH, 'content-length': Buffer.byteLength(body) }),
      };
      const fullPath = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods${path}`;
      return await exchange(
        { ...server, path: fullPath, method, headers, ca: authority, agent: false, signal: own },
        body,
      );
    });
  }
}

function exchange(options: RequestOptions, body: string | null): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const call = request(options, (response) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > RESPONSE_BYTES_MAX)
          call.destroy(new Error(`the response of the API server exceeds ${RESPONSE_BYTES_MAX} bytes`));
        else chunks.push(chunk);
      });
      response.once('error', reject);
      response.once('end', () => {
        const text = Buffer.concat(chunks).toString();
        const status = response.statusCode ?? 0;
        if (status < 200 || status >= 300) reject(new PodApiError(status, messageOf(text, status)));
        else resolve(parsed(text));
      });
    });
    call.once('error', reject);
    call.end(body ?? undefined);
  });
}

function podOf({ metadata }: z.infer<typeof POD>): Pod {
  return metadata;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** The error message of the API server. */
function messageOf(text: string, status: number): string {
  const { data } = z.object({ message: z.string() }).safeParse(parsed(text));
  return `the API server responded with status ${status}: ${data?.message ?? text.slice(0, 200)}`;
}
