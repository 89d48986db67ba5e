/**
 * A client whose streams live and die: it fills one, erases or removes some of it, and checks what
 * any server returns, and what the database has, afterwards.
 */
import type { ErasedFields } from '../../../src/domain/removal/erased-fields.ts';
import { ensure } from '../../stress/simulation/virtual/violation.ts';
import { eventId } from '../events.ts';
import type { SeededRandom } from '../seeded-random.ts';

export interface MortalEvent {
  readonly id: string;
  readonly data: Uint8Array;
  readonly tags: readonly string[];
}

/** Ways to lose events. `last`: the stream's last revision. */
export type Death =
  | { readonly kind: 'erase'; readonly from: number; readonly to: number; readonly fields?: ErasedFields }
  | { readonly kind: 'truncate'; readonly before: number }
  | { readonly kind: 'delete' | 'tombstone'; readonly last: number };

/** Changes are repeated until they are answered. A rejection means that an attempt took effect. */
export interface MortalAccess {
  /** Whether every other stream has JSON, and loses only the fields with its secrets. */
  readonly erasesFields?: boolean;
  /** `after`: the expected revision; null: any. */
  append(stream: string, events: readonly MortalEvent[], after: number | null): Promise<void>;
  /** Resolves with the position of an erasure. */
  kill(stream: string, death: Death, id: number): Promise<number>;
  untilErased(position: number): Promise<void>;
  /** At any server. Empty if the stream is deleted; null: there was no answer. */
  read(stream: string, how: MortalRead): Promise<readonly ReadEvent[] | null>;
  /** Those of the texts that some row of the database has. */
  stored(texts: readonly string[]): Promise<readonly string[]>;
}

export interface MortalRead {
  readonly direction: 'forwards' | 'backwards';
  readonly consistency: 'linearizable' | 'local';
}

interface ReadEvent {
  readonly revision: number;
  readonly data: Uint8Array;
}

interface Life {
  readonly stream: string;
  readonly hasFields: boolean;
  /** The events from revision 1 to this one have a secret. */
  last: number;
  /** Revisions below it are removed. */
  kept: number;
  readonly erased: Set<number>;
  /** The erased revisions of which the store has said that it is done. */
  readonly gone: Set<number>;
  /** Whether a change is under way. */
  isChanging: boolean;
}

/** So large that its page is stored in chunks. */
const LARGE_BYTES = 33_000;
/** Above the ids of other clients. */
const FIRST_ID = 0x1000_0000;

const secretOf = (stream: string, revision: number): string => `<secret ${revision} of ${stream}>`;

const SECRET_FIELDS: ErasedFields = { data: ['secret'], metadata: [], tags: ['<secret'] };

/** What an event has once the fields with its secret are erased. */
export function withoutSecret({ data, tags }: Pick<MortalEvent, 'data' | 'tags'>): Pick<MortalEvent, 'data' | 'tags'> {
  const text = Buffer.from(data)
    .toString('latin1')
    .replace(/^\{"secret":"[^"]*"/, '{"secret":null');
  return { data: Buffer.from(text, 'latin1'), tags: tags.filter((tag) => !tag.startsWith('<secret')) };
}

export class MortalStreams {
  readonly #access: MortalAccess;
  readonly #random: SeededRandom;
  readonly #lives: Life[] = [];
  #ids = FIRST_ID;

  constructor(access: MortalAccess, random: SeededRandom) {
    this.#access = access;
    this.#random = random;
  }

  /** The secrets that no row may have now. */
  get erased(): readonly string[] {
    return this.#lives.flatMap(({ stream, gone }) => Array.from(gone, (revision) => secretOf(stream, revision)));
  }

  /** The secrets that reclaiming must remove. Each append is removed whole, or not at all. */
  get removed(): readonly string[] {
    return this.#lives.flatMap(({ stream, kept }) => {
      return Array.from({ length: Math.max(0, kept - 1) }, (_, i) => secretOf(stream, i + 1));
    });
  }

  /** Leads one stream through its life. Several calls may run at once. Throws a violation. */
  async live(): Promise<void> {
    const random = this.#random;
    const stream = `life-${this.#lives.length}`;
    const hasFields = this.#access.erasesFields === true && this.#lives.length % 2 === 0;
    const life: Life = { stream, hasFields, last: 0, kept: 0, erased: new Set(), gone: new Set(), isChanging: true };
    this.#lives.push(life);
    await this.#begin(stream);
    const ends: number[] = [];
    for (let left = random.between(1, 3); left > 0; left -= 1) ends.push(await this.#fill(life));
    for (const kind of [random.pick(KINDS), random.pick(KINDS)]) {
      life.isChanging = true;
      if (kind === 'erase') await this.#erase(life);
      else if (kind !== undefined && life.kept <= life.last) await this.#remove(life, kind, random.pick(ends) ?? 0);
      life.isChanging = false;
      await this.check(life);
    }
  }

  /** Reads a stream. Throws a violation. */
  async check(life = this.#random.pick(this.#lives)): Promise<void> {
    if (life === undefined) return;
    const direction = this.#random.chance(0.5) ? 'forwards' : 'backwards';
    const consistency = this.#random.chance(0.5) ? 'linearizable' : 'local';
    const describe = (): string => JSON.stringify([life.isChanging, life.kept, life.erased.size]);
    const [before, gone] = [describe(), new Set(life.gone)];
    const events = await this.#access.read(life.stream, { direction, consistency });
    if (events === null) return;
    const whole = events.filter(({ revision, data }) => Buffer.from(data).includes(secretOf(life.stream, revision)));
    const found = whole.map(({ revision }) => revision).sort((a, b) => a - b);
    const what = (): string => `${life.stream} has ${found.join()} in a ${consistency} read`;
    ensure(!found.some((revision) => gone.has(revision)), 'no server returns what is erased', what);
    const isCut = ({ revision, data }: ReadEvent): boolean =>
      revision > 0 && revision <= life.last && !Buffer.from(data).includes('"kept":1}');
    ensure(!life.hasFields || !events.some(isCut), 'an erasure of fields keeps the others', what);
    if (consistency === 'local' || life.isChanging || describe() !== before) return;
    const all = Array.from({ length: life.last }, (_, i) => i + 1);
    const wanted = all.filter((revision) => revision >= life.kept && !life.erased.has(revision));
    ensure(found.join() === wanted.join(), 'a stream has exactly its remaining events', what);
  }

  /** Has no secret, because a late repetition stores it again after a deletion. */
  #begin(stream: string): Promise<void> {
    return this.#access.append(stream, [{ id: eventId(this.#ids++), data: new Uint8Array(1), tags: [] }], null);
  }

  /** Returns the new last revision. */
  async #fill(life: Life): Promise<number> {
    const events = Array.from({ length: this.#random.between(1, 3) }, (_, i) => {
      const secret = secretOf(life.stream, life.last + 1 + i);
      const bytes = Buffer.alloc(this.#random.chance(0.2) ? LARGE_BYTES : secret.length, secret);
      const data = life.hasFields ? Buffer.from(JSON.stringify({ secret: bytes.toString(), kept: 1 })) : bytes;
      return { id: eventId(this.#ids++), data, tags: ['mortal', secret] };
    });
    await this.#access.append(life.stream, events, life.last);
    return (life.last += events.length);
  }

  async #erase(life: Life): Promise<void> {
    const from = this.#random.between(1, life.last);
    const to = this.#random.between(from, life.last);
    const revisions = Array.from({ length: to - from + 1 }, (_, i) => from + i);
    const only = life.hasFields && { fields: SECRET_FIELDS };
    const position = await this.#access.kill(life.stream, { kind: 'erase', from, to, ...only }, this.#ids++);
    for (const revision of revisions) life.erased.add(revision);
    await this.#access.untilErased(position);
    for (const revision of revisions) life.gone.add(revision);
    const left = await this.#access.stored(revisions.map((revision) => secretOf(life.stream, revision)));
    ensure(left.length === 0, 'no row has what is erased', () => left.join());
  }

  async #remove(life: Life, kind: Exclude<Death['kind'], 'erase'>, end: number): Promise<void> {
    const { stream, last } = life;
    await this.#access.kill(stream, kind === 'truncate' ? { kind, before: end + 1 } : { kind, last }, this.#ids++);
    life.kept = Math.max(life.kept, 1 + (kind === 'truncate' ? end : last));
    if (kind === 'delete' && this.#random.chance(0.5)) await this.#begin(stream);
  }
}

const KINDS = ['erase', 'erase', 'truncate', 'delete', 'delete', 'tombstone'] as const;
