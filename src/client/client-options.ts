/**
 * Options of a client and of single calls.
 */
import type { BackoffRange } from '../lib/flow/backoff.ts';
import type { Clock } from '../lib/clock.ts';
import type { Traces } from './traces/traces.ts';

/** Certificates in PEM, as text or bytes. A file for the same part takes precedence. */
export interface ClientTls {
  /**
   * Authorities that the server's certificate is checked against. Default: those the system trusts.
   */
  readonly ca?: string | Uint8Array | undefined;
  /** The client's own certificate and key, if the server requires one. Both or neither. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /**
   * The name that the server's certificate must be valid for, if it differs from the host in the
   * address.
   */
  readonly serverName?: string | undefined;
}

/**
 * PEM files with certificates, like {@link ClientTls}. The client reads them again every 10 seconds
 * while it is open: renewed certificates and new authorities need no restart.
 */
export interface ClientTlsFiles {
  readonly caFile?: string | undefined;
  /** Both or neither. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** See {@link ClientTls.serverName}. */
  readonly serverName?: string | undefined;
}

/** Who the client is: a user with a password, or a token. */
export type Credentials = { readonly username: string; readonly password: string } | { readonly token: string };

/** Options of a client. */
export interface ClientOptions {
  /** Enables TLS. Without it, connections are not encrypted. */
  readonly tls?: ClientTls | ClientTlsFiles;
  /**
   * Called with a problem that fails no call yet: a certificate that expires within 30 days, TLS
   * files that cannot be read again, or a read model that retries, skips or stands by.
   * Default: `process.emitWarning`.
   */
  readonly onWarning?: (message: string) => void;
  /**
   * For servers that require authentication. A function is called for each attempt of a call, and
   * may return new credentials, for example a token that was renewed.
   */
  readonly credentials?: Credentials | (() => Credentials | Promise<Credentials>);
  /**
   * Sends the credentials to other machines without TLS too, where the network can read them.
   * Default: false, and such calls reject with {@link InvalidArgumentError}.
   */
  readonly insecure?: boolean;
  /**
   * Default deadline of a unary call with all its retries, in milliseconds. Also how long a read
   * that keeps failing is retried without an answer. Default 30,000.
   */
  readonly deadlineMillis?: number;
  /**
   * How long calls, reads and subscriptions retry while no address was ever reached, in
   * milliseconds from the first failure. Then they reject with UnavailableError. Default: no such
   * limit.
   */
  readonly connectMillis?: number;
  /**
   * The first pause before a retry, in milliseconds. Pauses double up to `longestBackoffMillis`,
   * with jitter. Default 50.
   */
  readonly firstBackoffMillis?: number;
  /**
   * The longest pause before a retry, in milliseconds. Default 500, because elections are short.
   * A subscription that an overloaded server refuses may pause ten times as long.
   */
  readonly longestBackoffMillis?: number;
  /**
   * Whether the client discovers the other members (0.1 s after the first answer, then once a
   * minute) and uses them when the configured addresses fail. Default true. Turn it off where only
   * the configured addresses are reachable, such as behind a proxy.
   */
  readonly discover?: boolean;
  /**
   * Whether connections use the HTTP proxy that the environment configures (`https_proxy`,
   * `no_proxy` and so on). Default true. Connections to this machine never use it.
   */
  readonly useProxy?: boolean;
  /**
   * Whether the client makes spans and adds their context to events, if the application uses
   * OpenTelemetry. Default true.
   */
  readonly traces?: boolean;
  /** For tests. */
  readonly clock?: Clock;
}

/** The options of a client that finds its store in files. They override the files. */
export interface ConnectionDirectory extends ClientOptions {
  /**
   * A directory with the file `address`, and with `ca.crt` and `token` if the store needs them,
   * such as the mounted Secret of a GraveyarUser. The client follows changes of the last two.
   */
  readonly connectionDirectory: string;
}

/** Options that every call accepts. */
export interface CallOptions {
  /**
   * Aborting it rejects the call with the signal's reason. An append that was already sent may
   * still take effect.
   */
  readonly signal?: AbortSignal;
  /**
   * Time limit of the call with all its retries, in milliseconds from now. For a read or a listing
   * it covers the whole operation, to its end. Default: the client's `deadlineMillis`; none for a
   * read or a listing.
   */
  readonly deadlineMillis?: number;
}

/** The client's options with defaults applied. */
export interface ClientSettings {
  /**
   * Returns the header `authorization` for a call to this address; null: none. Absent: the client
   * has no credentials.
   */
  readonly authorization?: { readonly headerFor: (address: string) => string | null | Promise<string> };
  readonly deadlineMillis: number;
  /** Pauses between retries. */
  readonly backoff: BackoffRange;
  readonly traces: Traces;
  readonly clock: Clock;
}
