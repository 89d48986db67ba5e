/**
 * The audit: who did what, with which outcome. Refusals and administrative calls are lines of the
 * server's log at once. Appends and reads, if they are audited, follow within a second
 * (`audit-trail.ts`). Never contains secrets or the content of events.
 */
import type { Clock } from '../../lib/clock.ts';
import type { LogFields, Logger } from '../../runtime/telemetry/logger.ts';
import { TOKEN_PREFIX } from '../authentication/authenticator.ts';
import type { AuditTrail } from './audit-trail.ts';
import type { Caller } from '../caller.ts';
import { PolledReads } from './polled-reads.ts';
import { RefusalCounts } from './refusal-counts.ts';

/** What is audited besides refusals and administrative calls. */
export type AuditScope = 'administration' | 'appends' | 'everything';

/** How streams are used. `change`: a deletion or a change of metadata, which is administrative. */
export type Use = 'append' | 'read' | 'change';

/** A call that a client made or tried to make. */
export interface AuditEntry {
  /** Null: the call was not authenticated. */
  readonly caller: Caller | null;
  readonly address: string;
  /** The full name of the method. */
  readonly method: string;
  /** What the call was about, for example a stream, a user or a member. */
  readonly target: string;
  /** "ok", "denied", or the name of the status or of the error. */
  readonly outcome: string;
  /** Another member has forwarded the call, and `address` is that member. */
  readonly forwarded: boolean;
  /** The client's address, if that member reports it. Null: unknown, or it was not forwarded. */
  readonly client: string | null;
}

/**
 * How many refusals per second get their own line. The limit applies separately to users and to
 * unauthenticated callers. A client can cause any number of refusals, so the rest are counted.
 */
export const REFUSALS_MAX = 100;
/** Longest target in an entry, in characters. */
const TARGET_MAX = 500;
/** Longest target for callers without credentials, who must not be able to store much text. */
export const ANONYMOUS_TARGET_MAX = 200;
/** Masks control characters, which take six bytes in JSON, and tokens sent as names by mistake. */
const UNWANTED = new RegExp(`\\p{Cc}|\\p{Cs}|(?<=${TOKEN_PREFIX})[\\w-]+`, 'gu');

export class Audit {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #scope: AuditScope;
  readonly #trail: Pick<AuditTrail, 'record'>;
  readonly #counts: RefusalCounts;
  readonly #polled: PolledReads;
  #second = 0;
  #refusals = { users: 0, strangers: 0 };

  constructor(logger: Logger, clock: Clock, scope: AuditScope, trail: Pick<AuditTrail, 'record'>) {
    this.#logger = logger;
    this.#clock = clock;
    this.#scope = scope;
    this.#trail = trail;
    this.#polled = new PolledReads(clock, (fields, count) => trail.record(fields, false, count));
    this.#counts = new RefusalCounts(clock, (fields) => {
      this.#write(fields);
    });
  }

  /** Writes the line of an administrative call. */
  called(entry: AuditEntry): void {
    this.#write(fieldsOf(entry));
  }

  /** Writes the line of a refusal, or counts it if there are too many. */
  refused(entry: Omit<AuditEntry, 'outcome'>): void {
    const second = Math.floor(this.#clock.monotonicMillis() / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#refusals = { users: 0, strangers: 0 };
    }
    const kind = entry.caller === null ? 'strangers' : 'users';
    this.#refusals[kind] += 1;
    if (this.#refusals[kind] <= REFUSALS_MAX) this.#write(fieldsOf({ ...entry, outcome: 'denied' }));
    else this.#counts.add(entry.caller, entry.address, 'denied');
  }

  /** Counts a request that has exceeded a limit of its user, or of logins. */
  limited(caller: Caller | null, address: string): void {
    this.#counts.add(caller, address, 'limited');
  }

  /** Writes the counts that are still pending. */
  stop(): void {
    this.#counts.flush();
    this.#polled.flush();
  }

  /** Whether any appends or reads are audited. */
  get coversUse(): boolean {
    return this.#scope !== 'administration';
  }

  /** Records a use of streams, if it is audited. `polls`: the client keeps repeating its reads. */
  used(use: Use, entry: AuditEntry, polls = false): void {
    if (use === 'change') this.#write(fieldsOf(entry));
    else if (this.#scope === 'everything' && use === 'read' && polls) this.#polled.add(fieldsOf(entry));
    else if (this.#scope === 'everything' || use === 'append') this.#trail.record(fieldsOf(entry), false);
  }

  #write(fields: LogFields): void {
    this.#logger.info('audit', fields);
    this.#trail.record(fields, true);
  }
}

function fieldsOf({ caller, address, method, target, outcome, forwarded, client }: AuditEntry): LogFields {
  const who = { user: caller?.user ?? null, by: caller?.by ?? null, address };
  const max = caller === null ? ANONYMOUS_TARGET_MAX : TARGET_MAX;
  const what = (target.length <= max ? target : `${target.slice(0, max - 1)}…`).replaceAll(UNWANTED, '?');
  const through = forwarded ? { forwarded, ...(client === null ? {} : { client }) } : {};
  return { ...who, method, target: what, outcome, ...through };
}
