/**
 * The notation of the recorded programs. It leaves out what differs from run to run:
 *
 * - `~` stands for a prefix that no other run has, and `#7` for the event id 7 of this run.
 * - `p3` stands for the position that step 3 returned.
 * - An event in an answer reads `REVISION@STREAM TYPE ID`.
 * - An error has its code and some trailers, but not its text.
 */
import { randomBytes } from 'node:crypto';
import { status } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { bytes, idOf, jsonText, streamOf } from '../../../../support/kurrent/json-client.ts';
import type { WireEvent } from '../../../../support/kurrent/json-client.ts';

/** The number 7 is short for `{ id: 7, type: '~t1', data: { n: 7 } }`. Even numbers have `~t0`. */
export type StepEvent = number | FullEvent;

interface FullEvent {
  readonly id?: number | undefined;
  readonly type?: string;
  readonly data?: unknown;
  readonly meta?: unknown;
  readonly binary?: boolean;
  /** Makes the event a link to `REVISION@STREAM`. */
  readonly link?: string;
  /** These replace the data or the metadata by that many bytes. */
  readonly size?: number;
  readonly metaSize?: number;
}

/** The parts of a step that say which events it wants, and how they are shown. */
export interface Selection {
  /** `start`, `end`, a revision, or a position such as `p3`. */
  readonly from?: string | number;
  readonly filter?: { on: string; regex?: string; prefix?: string[]; window?: number };
  /** The further parts of each event that the answer has, such as `data`. */
  readonly show?: readonly string[];
}

export type Resolved = Readonly<Record<'event' | 'link', WireEvent | undefined>>;
type Position = Readonly<Record<'commitPosition' | 'preparePosition', bigint>>;

const TRAILERS = ['exception', 'stream-name', 'group-name', 'expected-version', 'actual-version'];
/** From here on, a position is a special value, and answers show its digits. */
const SPECIAL_POSITION = 10n ** 18n;

export function pick(object: object, keys: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(object).filter(([key]) => keys.includes(key)));
}

/** Returns the answer for a failed call. Throws any other error. */
export function failure(error: unknown): object {
  const { code, metadata } = error as Partial<ServiceError>;
  if (code === undefined || metadata === undefined) throw error;
  const trailers = Object.entries(pick(metadata.getMap(), TRAILERS)).filter(([, value]) => value !== '');
  return { error: status[code], ...Object.fromEntries(trailers) };
}

export function filterOption({ filter }: Selection): object {
  if (filter === undefined) return { noFilter: {} };
  const { on, regex, prefix, window = 32 } = filter;
  const field = on === 'type' ? 'eventType' : 'streamIdentifier';
  return { filter: { [field]: { regex, prefix }, max: window, checkpointIntervalMultiplier: 1 } };
}

/** Translates between the notation and the values of one run of one program. */
export class Notation {
  readonly #run = randomBytes(4).toString('hex');
  readonly #idPrefix = `${this.#run}-0000-4000-8000-`;
  readonly #positions = new Map<string, Position>();
  #nextId = 1000;
  readonly prefix = `x${this.#run}`;
  /** The index of the step that is running. */
  step = 0;

  expand<Step>(step: Step): Step {
    return JSON.parse(JSON.stringify(step).replaceAll('~', this.prefix)) as Step;
  }

  abbreviate(answer: unknown): unknown {
    const ids = new RegExp(`${this.#idPrefix}0*(?=\\d)`, 'g');
    return JSON.parse(jsonText(answer).replaceAll(this.prefix, '~').replace(ids, '#'));
  }

  uuid(id: number): string {
    return this.#idPrefix + String(id).padStart(12, '0');
  }

  /** Notes the position that the running step has returned, and returns its label. */
  note(option?: { $case: 'position'; position: Position } | { $case: 'noPosition' }): string {
    if (option?.$case !== 'position') return 'none';
    const { commitPosition } = option.position;
    this.#positions.set(`p${this.step}`, option.position);
    return commitPosition >= SPECIAL_POSITION ? String(commitPosition) : this.label(commitPosition);
  }

  /** Names the first step that returned this position. */
  label(commit: bigint): string {
    return [...this.#positions].find(([, { commitPosition }]) => commitPosition === commit)?.[0] ?? 'other';
  }

  start(from: string | number): object {
    if (from === 'start' || from === 'end') return { [from]: {} };
    return String(from).startsWith('p') ? { position: this.#positions.get(String(from)) } : { revision: from };
  }

  proposed(event: StepEvent): object {
    if (typeof event === 'number') {
      return this.proposed({ id: event, type: `${this.prefix}t${event % 2}`, data: { n: event } });
    }
    const { type, data, binary } = event.link === undefined ? event : { type: '$>', data: event.link, binary: true };
    return {
      id: { string: this.uuid(event.id ?? this.#nextId++) },
      metadata: { type, 'content-type': binary ? 'application/octet-stream' : 'application/json' },
      data: bytes(event.size ? '1'.repeat(event.size) : data),
      customMetadata: bytes(event.metaSize ? '1'.repeat(event.metaSize) : event.meta),
    };
  }

  /** In `$all`, a program sees only its own streams and their metadata. */
  isVisible(stream: string, { event, link }: Resolved): boolean {
    const name = streamOf(link ?? event).replace(/^\$\$/, '');
    return stream !== '$all' || name.startsWith(this.prefix);
  }

  line({ event, link }: Resolved): string {
    return link === undefined ? this.#head(event) : `${this.#head(event)} via ${this.#head(link)}`;
  }

  shown({ event, link }: Resolved, show?: readonly string[]): unknown {
    if (show === undefined) return this.line({ event, link });
    const parts = this.#parts(event, show);
    return link === undefined ? parts : { event: parts, link: this.#parts(link, show) };
  }

  #head(event?: WireEvent, show: readonly string[] = []): string {
    if (event === undefined) return 'nothing';
    const { type = '' } = event.metadata;
    // The revisions and ids in a view are known to differ, so only some programs ask for them.
    const has = (part: string): boolean => !/^\$(ce|et)-/.test(streamOf(event)) || show.includes(part);
    const words = [`${has('revision') ? event.streamRevision : 'n'}@${streamOf(event)}`, type];
    if (has('id') && idOf(event).startsWith(this.#idPrefix)) words.push(idOf(event));
    if (type === '$>') words.push(event.data.toString());
    return words.join(' ');
  }

  #parts(event: WireEvent | undefined, show: readonly string[]): unknown {
    if (event === undefined) return 'nothing';
    const meta = parsed(event.customMetadata);
    // A projection adds the other members that begin with `$`.
    const ownKeys = Object.keys(meta ?? {}).filter((key) => !/^\$(?!correlationId|causationId)/.test(key));
    const parts = {
      data: event.metadata['type'] === '$>' ? undefined : parsed(event.data),
      text: event.data.toString(),
      meta,
      ownMeta: typeof meta === 'string' ? meta : pick(meta ?? {}, ownKeys),
      cause: pick(meta ?? {}, ['$causedBy', '$o', '$deleted']),
      contentType: event.metadata['content-type'],
      position: this.label(event.commitPosition),
    };
    return { is: this.#head(event, show), ...pick(parts, show) };
  }
}

function parsed(data: Buffer): unknown {
  try {
    return JSON.parse(data.toString());
  } catch {
    return data.length === 0 ? undefined : `text:${data.toString()}`;
  }
}
