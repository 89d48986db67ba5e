/**
 * What has happened to streams that live and die, in the order of the store. Tells for each
 * position what a member may show of its event, according to the model that the contract tests use
 * (`LifeModel`).
 *
 * Invariant: every member that has applied a position has the state that this record describes for
 * it.
 */
import { subjectOf } from '../../../../../src/domain/removal/stream-metadata.ts';
import { decodeObject } from '../../../../../src/lib/text/raw-members.ts';
import type { StoredAppend } from '../../../../../src/storage/record/stored-append.ts';
import { eventId } from '../../../../support/events.ts';
import { LifeModel } from '../../../../support/store/life-model.ts';
import { applyStep } from '../../../../support/store/life-steps.ts';
import type { LifeStep } from '../../../../support/store/life-steps.ts';
import { ensure } from '../../virtual/violation.ts';

/** Streams with this prefix live and die. */
const PREFIX = 'life-';
const MODELS_MAX = 16;

/** A step as a client sends it. `ids` are those of its events. */
export interface PlannedStep {
  readonly step: LifeStep;
  readonly ids: readonly number[];
}

interface AppliedStep extends PlannedStep {
  readonly position: number;
  readonly createdAt: number;
}

/** An event that is not one of the other clients. */
interface Place {
  readonly position: number;
  readonly stream: string;
  readonly revision: number;
  readonly data: Uint8Array;
}

/** The state after the events below a position, at a time in microseconds. */
export interface Moment {
  readonly position: number;
  readonly now: number;
}

const NEWEST: Moment = { position: Infinity, now: 0 };

/** Whether the stream belongs to clients whose events are never removed. */
export function isPlain(streamId: string): boolean {
  return ![PREFIX, '$', 'graveyar-verify-'].some((prefix) => streamId.startsWith(prefix));
}

export class LifeRecord {
  readonly #planned = new Map<string, PlannedStep>();
  readonly #applied: AppliedStep[] = [];
  readonly #places = new Map<number, Place>();
  /** First position and time of every append of the store. */
  readonly #times: { readonly position: number; readonly createdAt: number }[] = [];
  readonly #newest = new LifeModel();
  /** Some earlier models, by the number of their steps. */
  readonly #earlier = new Map<number, LifeModel>();
  #ids = 0;

  /** Gives the step new event ids. To be called before the step is sent. */
  plan(step: LifeStep): PlannedStep {
    const ids = Array.from({ length: step.kind === 'append' ? step.count : 1 }, () => ++this.#ids);
    const planned = { step, ids };
    this.#planned.set(`${firstStreamOf(step)} ${eventId(ids[0] ?? 0)}`, planned);
    return planned;
  }

  /** The name of a stream that lives and dies. */
  static streamName(number: number): string {
    return PREFIX + String(number);
  }

  /** Takes every append of the store, in order. */
  fixed(append: StoredAppend): void {
    const { streamId, firstPosition: position, createdAt } = append;
    this.#times.push({ position, createdAt });
    if (isPlain(streamId)) return;
    for (let i = 0; i < append.count; i++) {
      const { revision, data } = append.event(i);
      this.#places.set(position + i, { position: position + i, stream: streamId, revision, data });
    }
    const planned = this.#planned.get(`${streamId} ${append.eventId(0)}`);
    if (planned === undefined) return;
    this.#applied.push({ ...planned, position, createdAt });
    const outcome = applyStep(this.#newest, planned.step, planned.ids, createdAt);
    ensure(outcome === 'done', 'decisions follow the rules', () => {
      return `position ${position} is ${JSON.stringify(planned.step)}, which should be refused: ${outcome}`;
    });
  }

  /** The model after the events below a position. */
  modelAt(position: number): LifeModel {
    const steps = this.#applied.findLastIndex((one) => one.position < position) + 1;
    if (steps === this.#applied.length) return this.#newest;
    const known = this.#earlier.get(steps);
    if (known !== undefined) return known;
    const model = new LifeModel();
    for (const { step, ids, createdAt } of this.#applied.slice(0, steps)) applyStep(model, step, ids, createdAt);
    if (this.#earlier.size >= MODELS_MAX) this.#earlier.clear();
    this.#earlier.set(steps, model);
    return model;
  }

  /**
   * The positions below `end` of the stream's events, or of all events. `tagged`: only of streams
   * that live and die.
   */
  positionsOf(stream: string | null, tagged: boolean, end: number): readonly number[] {
    if (stream === null && !tagged) return Array.from({ length: end }, (_, position) => position);
    return [...this.#places.values()].flatMap((one) => {
      const isWanted = stream === null ? one.stream.startsWith(PREFIX) : one.stream === stream;
      return isWanted && one.position < end ? [one.position] : [];
    });
  }

  /** The positions below `end` at which the state of these streams changed, from `begin` on. */
  changesBetween(begin: number, end: number): readonly number[] {
    return this.#applied.flatMap(({ position }) => (position >= begin && position < end ? [position + 1] : []));
  }

  /** The time that decides how old events are, for a member with this clock. */
  timeAt({ position, now }: Moment): number {
    return Math.max(now, this.#times.findLast((one) => one.position < position)?.createdAt ?? 0);
  }

  /** Whether the event at this position belongs to a system stream. */
  isSystem(position: number): boolean {
    return this.#places.get(position)?.stream.startsWith('$') === true;
  }

  /** Whether a read at this moment shows the event at `position`, which is below the moment's. */
  shows(position: number, moment: Moment): boolean {
    const place = this.#places.get(position);
    if (place === undefined) return true;
    const { stream, revision } = place;
    if (stream.startsWith(PREFIX)) {
      return this.modelAt(moment.position).isVisible(stream, revision, this.timeAt(moment));
    }
    if (stream.startsWith('$graveyar-schedule-') && !isCheckpointStream(stream)) {
      const truncates = ({ data }: Place): boolean => Number(decodeObject(data)?.['$tb']) > revision;
      return !this.#some((one) => subjectOf(one.stream) === stream && one.position < moment.position && truncates(one));
    }
    // Only the newest event of a metadata stream is kept, and only the newest checkpoint.
    if (subjectOf(stream) === null && !isCheckpointStream(stream)) return true;
    return !this.#some((one) => one.stream === stream && one.revision > revision && one.position < moment.position);
  }

  /** Whether a deletion or change of metadata has removed the event at `position`. */
  isRemovedByChange(position: number, moment: Moment): boolean {
    const { stream = '', revision = 0 } = this.#places.get(position) ?? {};
    return stream.startsWith(PREFIX) && this.modelAt(moment.position).isRemovedByChange(stream, revision);
  }

  /** Whether the content of the event at `position` is erased at this moment. */
  isErased(position: number, moment: Moment): boolean {
    const { stream = '', revision = 0 } = this.#places.get(position) ?? {};
    return stream.startsWith(PREFIX) && this.modelAt(moment.position).isErased(stream, revision);
  }

  /** Whether a member may lack the event: it is removed from the newest state. */
  isGone(position: number): boolean {
    return !this.shows(position, NEWEST);
  }

  /** Whether a member may lack the content of the event. */
  isErasedNow(position: number): boolean {
    return this.isErased(position, NEWEST);
  }

  /** The contents that are erased after the events below a position. */
  erasedContents(position: number): readonly Uint8Array[] {
    const moment = { position, now: 0 };
    return [...this.#places.values()].flatMap((one) => (this.isErased(one.position, moment) ? [one.data] : []));
  }

  #some(test: (place: Place) => boolean): boolean {
    for (const place of this.#places.values()) if (test(place)) return true;
    return false;
  }
}

/** Whether the stream has the checkpoints of a consumer group. */
function isCheckpointStream(stream: string): boolean {
  return (
    (stream.startsWith('$group-') && !stream.endsWith('-parked')) || stream.startsWith('$graveyar-schedule-state-')
  );
}

/** The stream of the first event of a step. */
function firstStreamOf({ kind, name }: LifeStep): string {
  if (kind === 'append') return name;
  return kind === 'erase' ? '$erasures' : `$$${name}`;
}
