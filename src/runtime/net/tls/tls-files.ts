/**
 * The TLS files of one port or one client, which are read again periodically: renewed certificates
 * and new authorities take effect without a restart. `tls-rotation.ts` decides when each one is
 * used. Unusable files change nothing.
 */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../lib/clock.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { TlsContentError, TlsRotation } from './tls-rotation.ts';
import type { AuthorityPart, CertificateCheck, TlsKeyPair, Moment, TlsContents, TlsPart } from './tls-rotation.ts';
import type { TlsSource } from './tls-source.ts';
import { watchFiles } from '../watch-files.ts';

/** The interval between two reads of the files. */
export const RELOAD_MILLIS = 10_000;

const DAY_MILLIS = 24 * 3600 * 1000;
/** A certificate that expires within this time should be renewed now. */
export const EXPIRES_SOON_MILLIS = 30 * DAY_MILLIS;

/** Paths of PEM files; null: not set. */
export type TlsPaths = Readonly<Record<TlsPart, string | null>>;

/** Receives a line for each change and each problem, as a logger does. */
export interface TlsLog {
  info(message: string, fields: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields: Readonly<Record<string, unknown>>): void;
}

/** What the files need. */
export interface TlsFilesOptions {
  readonly clock: Clock;
  readonly logger: TlsLog;
  /** Checks a certificate before it replaces another. */
  readonly problemOf?: CertificateCheck;
}

/** A file is unusable at the start. The message names the file and the reason. */
export class TlsFileError extends Error {
  override readonly name = 'TlsFileError';
  readonly part: TlsPart;

  constructor(part: TlsPart, path: string | null, cause: unknown) {
    super(`${path}: ${errorMessage(cause)}`, { cause });
    this.part = part;
  }
}

export class TlsFiles {
  /** For clients that connect. */
  readonly forClients: TlsSource;
  /** For connections between members, both ways. */
  readonly forMembers: TlsSource;
  readonly #paths: TlsPaths;
  readonly #clock: Clock;
  readonly #log: TlsLog;
  readonly #rotation: TlsRotation;
  readonly #listeners = new Set<() => void>();
  #trusted: string;
  /** Why the files are unusable now, logged once; null: they are usable. */
  #problem: string | null = null;
  /** When the log last said that the certificate expires. */
  #warnedAt = -Infinity;
  #reading: Promise<void> = Promise.resolve();
  #closed = false;
  #cancel: () => void = () => undefined;
  #stopWatching: (() => void) | null = null;

  /** Reads the files now and every {@link RELOAD_MILLIS}. Throws a {@link TlsFileError}. */
  constructor(paths: TlsPaths, { clock, logger, problemOf }: TlsFilesOptions) {
    this.#paths = paths;
    this.#clock = clock;
    this.#log = logger;
    this.#rotation = readRotation(paths, problemOf);
    this.forClients = this.#sourceWith('clientAuthority');
    this.forMembers = this.#sourceWith('authority');
    this.#trusted = this.#printTrusted();
    this.#warnOfExpiry();
    this.#schedule();
  }

  /** The certificate to present now; null when there is none. */
  get shown(): TlsKeyPair | null {
    return this.#rotation.shown;
  }

  /** When the certificate in use expires, in seconds since the epoch. */
  get expiresAt(): number {
    return this.#rotation.expiresAt;
  }

  /** Whether the files could be used when they were last read. */
  get usable(): boolean {
    return this.#problem === null;
  }

  /** From now on, also reads the files as soon as they change. */
  watch(): void {
    const paths = Object.values(this.#paths).filter((path) => path !== null);
    this.#stopWatching ??= watchFiles(paths, this.#clock, () => void this.reload());
  }

  /** Stops reading the files. */
  close(): void {
    this.#closed = true;
    this.#cancel();
    this.#stopWatching?.();
  }

  /** Reads the files now. When they are unusable, logs the reason and resolves too. */
  reload(): Promise<void> {
    // One after the other, so that the newest contents are used last.
    this.#reading = this.#reading.then(() => this.#read());
    return this.#reading;
  }

  async #read(): Promise<void> {
    try {
      this.#rotation.replace(await readContents(this.#paths), this.#now());
      this.#problem = null;
    } catch (error) {
      this.#report(error);
    }
    const isShown = this.#rotation.advance(this.#now());
    const trusted = this.#printTrusted();
    if (isShown) this.#warnedAt = -Infinity;
    this.#warnOfExpiry();
    if (!isShown && trusted === this.#trusted) return;
    this.#trusted = trusted;
    this.#log.info(isShown ? 'reloaded the TLS certificate' : 'reloaded the trusted TLS authorities', this.#facts());
    for (const listener of this.#listeners) listener();
  }

  /** Once a day, so that the warning is in the log of each day. */
  #warnOfExpiry(): void {
    const { millis, micros } = this.#now();
    const left = this.expiresAt * 1000 - micros / 1000;
    if (left >= EXPIRES_SOON_MILLIS || millis - this.#warnedAt < DAY_MILLIS) return;
    this.#warnedAt = millis;
    const what =
      left > 0
        ? `expires in ${left < DAY_MILLIS ? 'less than a day' : counted(Math.floor(left / DAY_MILLIS), 'day')}`
        : 'has expired';
    this.#log.warn(`the TLS certificate ${what}; replace the file, a restart is not needed`, this.#facts());
  }

  #facts(): Readonly<Record<string, unknown>> {
    const { expiresAt } = this;
    const expires = Number.isFinite(expiresAt) ? new Date(expiresAt * 1000).toISOString() : null;
    return { file: this.#paths.certificate, expires };
  }

  #report(error: unknown): void {
    const problem = error instanceof TlsContentError ? `${this.#paths[error.part]}: ${error.message}` : String(error);
    if (problem === this.#problem) return;
    this.#problem = problem;
    this.#log.warn('cannot reload TLS files; the previous certificates stay in use', { reason: problem });
  }

  #schedule(): void {
    this.#cancel = this.#clock.setTimer(RELOAD_MILLIS, () => {
      void this.reload().finally(() => {
        if (!this.#closed) this.#schedule();
      });
    });
  }

  #now(): Moment {
    return { millis: this.#clock.monotonicMillis(), micros: this.#clock.nowMicros() };
  }

  #printTrusted(): string {
    const now = this.#now();
    return `${String(this.#rotation.trusted('authority', now))}${String(this.#rotation.trusted('clientAuthority', now))}`;
  }

  #sourceWith(part: AuthorityPart): TlsSource {
    const rotation = this.#rotation;
    const now = (): Moment => this.#now();
    return {
      get current() {
        const { cert = Buffer.alloc(0), key = Buffer.alloc(0) } = rotation.shown ?? {};
        return { cert, key, ca: rotation.trusted(part, now()) };
      },
      onChange: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
    };
  }
}

const PARTS: readonly TlsPart[] = ['certificate', 'key', 'authority', 'clientAuthority'];

/** Throws a {@link TlsFileError}. */
function readRotation(paths: TlsPaths, problemOf?: CertificateCheck): TlsRotation {
  const read = (part: TlsPart): Buffer | null => {
    const path = paths[part];
    try {
      return path === null ? null : readFileSync(path);
    } catch (error) {
      throw new TlsFileError(part, path, error);
    }
  };
  const contents = Object.fromEntries(PARTS.map((part) => [part, read(part)])) as unknown as TlsContents;
  try {
    return new TlsRotation(contents, problemOf);
  } catch (error) {
    if (!(error instanceof TlsContentError)) throw error;
    throw new TlsFileError(error.part, paths[error.part], error.cause);
  }
}

async function readContents(paths: TlsPaths): Promise<TlsContents> {
  const read = async (part: TlsPart): Promise<[TlsPart, Buffer | null]> => {
    const path = paths[part];
    return [part, path === null ? null : await readFile(path)];
  };
  return Object.fromEntries(await Promise.all(PARTS.map(read))) as unknown as TlsContents;
}
