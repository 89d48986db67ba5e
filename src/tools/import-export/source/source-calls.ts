/**
 * Makes the calls of an import to another store. They go to its leader, because a follower may
 * lack the newest events. A call that fails is continued, at another member if there is one.
 */
import { Client, Metadata, status as Code } from '@grpc/grpc-js';
import type { MethodDefinition, ServiceError } from '@grpc/grpc-js';
import { limits } from '../../../domain/limits.ts';
import { defined } from '../../../lib/assert.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { printHostPort } from '../../../runtime/net/host-port.ts';
import type { HostPort } from '../../../runtime/net/host-port.ts';
import { deadlineForGrpc } from '../../../wire/call-deadline.ts';
import { secureChannel } from '../../../wire/channel-tls.ts';
import type { ChannelTls } from '../../../wire/channel-tls.ts';
import { PASSWORD_VARIABLE } from './connection-string.ts';
import type { SourceAddress } from './connection-string.ts';

const UNREADABLE = new Set([Code.UNKNOWN, Code.NOT_FOUND, Code.UNIMPLEMENTED]);
const LEADER_HOST = 'leader-endpoint-host';

/** The other store cannot be read. The second line of the message says what to do. */
export class SourceError extends Error {
  override readonly name = 'SourceError';
  /** `unreadable`: the store works, but has no answer to this call. */
  readonly reason: 'tombstoned' | 'unreadable' | 'other';

  constructor(host: HostPort, cause: ServiceError) {
    const advice = adviceFor(cause) ?? 'when the source can be read, import again to continue';
    super(`cannot read from ${printHostPort(host)}: ${cause.message}\n${advice}`, { cause });
    if (cause.metadata.get('exception')[0] === 'stream-deleted') this.reason = 'tombstoned';
    else
      this.reason = UNREADABLE.has(cause.code) && cause.metadata.get(LEADER_HOST).length === 0 ? 'unreadable' : 'other';
  }
}

/** A read that can go on where a call has failed. */
export interface ResumableRead<Request, Answer, Item> {
  /** Returns the request for what is still missing, or null if nothing is. */
  request(): Request | null;
  /** Converts an answer. Null skips it. */
  take(answer: Answer): Item | null;
}

/** A read fails after this many consecutive calls that bring nothing. */
const ATTEMPTS_MAX = 10;
/**
 * UNKNOWN stands for any exception in the store, and for a proxy's HTTP 500. It may pass, but some
 * streams always cause it.
 */
const UNKNOWN_ATTEMPTS_MAX = 4;
const PAUSE_MILLIS = 200;
/** A longer read continues with another call. */
const CALL_MILLIS = 60_000;
const TEMPORARY = new Set([
  Code.UNAVAILABLE,
  Code.DEADLINE_EXCEEDED,
  Code.CANCELLED,
  Code.ABORTED,
  Code.INTERNAL,
  Code.RESOURCE_EXHAUSTED,
]);

/** grpc-js reports every failed connection as UNAVAILABLE, so only the text has the cause. */
const CONNECTION_ADVICE = [
  [/altnames|does not match/iu, "connect by a host name that the source's certificate lists"],
  [/certificate (has expired|is not yet valid)/iu, "renew the source's certificate, or correct this machine's clock"],
  [/self.signed|unable to (verify|get)/iu, "add tlsCaFile=FILE with the source's CA to the connection string"],
  [/certificate required/iu, 'add userCertFile and userKeyFile to the connection string'],
  [/wrong version number|packet length too long/iu, 'the source has no TLS: add tls=false to the connection string'],
] as const;

/** Returns what a person must change, or null if another attempt may succeed. */
function adviceFor({ code, message }: ServiceError): string | null {
  if (code === Code.UNAUTHENTICATED) {
    return `check the user in the connection string, and its password in ${PASSWORD_VARIABLE}`;
  }
  if (code === Code.PERMISSION_DENIED) {
    return `a complete import needs an administrator of the source: name one as in kurrentdb://admin@host, with the password in ${PASSWORD_VARIABLE}`;
  }
  return code === Code.UNAVAILABLE ? (CONNECTION_ADVICE.find(([text]) => text.test(message))?.[1] ?? null) : null;
}

export class SourceCalls {
  readonly #address: SourceAddress;
  readonly #tls: ChannelTls | null;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #running = new Set<{ cancel(): void }>();
  #host: HostPort;
  #hostsTried = 0;
  #client: Client | null = null;
  #outlastsOutages = false;
  /** Gets each failure after which a read tries another connection. */
  onOutage: (problem: string) => void = () => undefined;

  /** `tls`: the content of the address's files. `signal` ends all reads. */
  constructor(address: SourceAddress, tls: ChannelTls | null, clock: Clock, signal: AbortSignal) {
    this.#address = address;
    this.#tls = tls;
    this.#clock = clock;
    this.#signal = signal;
    this.#host = defined(address.hosts[0], 'a host in the connection string');
    signal.addEventListener('abort', this.close);
  }

  /** From now on, reads wait for an unavailable store. */
  outlastOutages(): void {
    this.#outlastsOutages = true;
  }

  readonly close = (): void => {
    this.#signal.removeEventListener('abort', this.close);
    for (const call of this.#running) call.cancel();
    this.#client?.close();
  };

  /** A unary method counts as a stream of one answer. Rejects with {@link SourceError}. */
  async *run<Request, Answer, Item>(
    { path, requestSerialize, responseDeserialize }: MethodDefinition<Request, Answer>,
    read: ResumableRead<Request, Answer, Item>,
  ): AsyncGenerator<Item, void, undefined> {
    let unknownErrors = 0;
    for (let attempt = 1, request = read.request(); request !== null; attempt++, request = read.request()) {
      this.#signal.throwIfAborted();
      const client = (this.#client ??= this.#connect());
      const deadline = deadlineForGrpc(this.#clock, this.#clock.monotonicMillis() + CALL_MILLIS);
      const call = client.makeServerStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#headers(),
        { deadline },
      );
      // Cancelling makes the call emit an error, which may come after the loop.
      call.on('error', () => undefined);
      this.#running.add(call);
      try {
        for await (const answer of call as AsyncIterable<Answer>) {
          const item = read.take(answer);
          if (item === null) continue;
          attempt = 1;
          yield item;
        }
        return;
      } catch (error) {
        this.#signal.throwIfAborted();
        if (!(error instanceof Error && 'metadata' in error)) throw error;
        const failure = error as ServiceError;
        const mayPass = failure.code === Code.UNKNOWN && ++unknownErrors < UNKNOWN_ATTEMPTS_MAX;
        if (!mayPass) this.#failOver(client, failure, attempt);
        await delay(this.#clock, Math.min(attempt - 1, ATTEMPTS_MAX) * PAUSE_MILLIS, this.#signal);
      } finally {
        this.#running.delete(call);
        call.cancel();
      }
    }
  }

  /** Chooses where to try again. Throws if that is useless. */
  #failOver(failed: Client, error: ServiceError, attempt: number): void {
    const { [LEADER_HOST]: host, 'leader-endpoint-port': port } = error.metadata.getMap();
    const { hosts } = this.#address;
    const isTemporary = typeof host === 'string' || TEMPORARY.has(error.code);
    const attemptsMax = adviceFor(error) === null ? ATTEMPTS_MAX : hosts.length;
    if (!isTemporary || (attempt >= attemptsMax && !this.#outlastsOutages)) throw new SourceError(this.#host, error);
    this.onOutage(`cannot read from ${printHostPort(this.#host)}: ${error.message}`);
    // Concurrent calls fail together, and only the first one moves on.
    if (failed !== this.#client) return;
    failed.close();
    this.#client = null;
    const next = defined(hosts[++this.#hostsTried % hosts.length], 'a host');
    this.#host = typeof host === 'string' ? { host, port: Number(port) } : next;
  }

  #connect(): Client {
    const { credentials, options } = secureChannel(this.#tls, this.#host.host);
    const own = {
      'grpc.max_receive_message_length': limits.requestBytes,
      'grpc.use_local_subchannel_pool': 1,
      // The last step makes several calls for each partition, and needs neither of these.
      'grpc.enable_retries': 0,
      'grpc.enable_channelz': 0,
    };
    return new Client(printHostPort(this.#host), credentials, { ...options, ...own });
  }

  #headers(): Metadata {
    const headers = new Metadata();
    headers.set('requires-leader', 'true');
    if (this.#address.authorization !== null) headers.set('authorization', this.#address.authorization);
    return headers;
  }
}
