/**
 * Folds a batch in the thread: selects its events, finds their partitions, fetches the states and
 * runs the handlers. Each stage may shorten the batch, which bounds its memory and its time.
 */
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import type { Filter } from '../../../domain/query/filter.ts';
import { assert, defined } from '../../../lib/assert.ts';
import { MiB } from '../../../lib/sizes.ts';
import { KurrentSelection } from './kurrent/selection.ts';
import { stepBytes } from './messages.ts';
import type { Answer, Request, SentEvent, Yields } from './messages.ts';
import type { Folded, FoldHost, Script, ScriptDefinition, ScriptFault, ScriptInput, Step } from './script.ts';
import { Selection } from './selection.ts';
import type { ScriptWarning } from './warnings.ts';

/** A batch ends when its events, or its steps, hold this much. */
const BATCH_BYTES = 4 * MiB;
/** A stage ends after so many turns in the thread, so that a slow script shows progress. */
const TURNS = 12;
/** A request ends when its states hold this much. */
const STATE_BYTES = 1 * MiB;

type Ask = <Task extends keyof Yields>(
  request: Pick<Request<Task>, 'task' | 'events' | 'states'>,
) => Promise<Answer<Task>>;

/** The events that go on to the next stage, and where and why the batch ends. */
interface Batch {
  readonly events: readonly SentEvent[];
  readonly consumed: number;
  readonly fault: ScriptFault | null;
}

/** Ends the batch before the event at `count`, if it has one. */
function cut(batch: Batch, count: number, fault: ScriptFault | null): Batch {
  const next = batch.events[count];
  return next === undefined ? batch : { events: batch.events.slice(0, count), consumed: next.index, fault };
}

/** See {@link Script}. */
export class LoadedScript implements Script {
  readonly definition: ScriptDefinition;
  readonly filter: Filter | null;
  readonly warnings = new Set<ScriptWarning>();
  readonly close: () => void;
  readonly #selection: Selection;
  readonly #ask: Ask;
  /** About what the script handles in a turn. More would be copied to the thread in vain. */
  #eventsPerTurn = 256;

  constructor(definition: ScriptDefinition, ask: Ask, close: () => void) {
    this.definition = definition;
    this.#selection = definition.kurrentRules ? new KurrentSelection(definition) : new Selection(definition);
    this.filter = this.#selection.filter;
    this.#ask = async (request) => {
      const answer = await ask(request);
      for (const warning of answer.warnings ?? []) this.warnings.add(warning);
      return answer;
    };
    this.close = close;
  }

  selects(input: ScriptInput): boolean {
    return this.#selection.has(input);
  }

  async fold(inputs: readonly ScriptInput[], host: FoldHost): Promise<Folded> {
    let batch = await this.#select(inputs, host);
    if (this.definition.partitioning === 'custom') batch = await this.#partition(batch, host);
    const { sharedPartition, kurrentRules } = this.definition;
    const keys = batch.events.map(({ partition }) => partition);
    const partitions = [...new Set(sharedPartition === null ? keys : [sharedPartition, ...keys])];
    const known = partitions.length === 0 ? [] : await host.states(partitions);
    assert(known.length >= Math.min(2, partitions.length), 'the host returns at least two states');
    const states = new Map(partitions.slice(0, known.length).map((partition, at) => [partition, known[at] ?? null]));
    const unknown = batch.events.findIndex(({ partition }) => !states.has(partition));
    const folded = await this.#handle(cut(batch, unknown, null), states, host);
    if (kurrentRules && folded.steps.some((step) => this.#selectsOutput(step, inputs))) this.warnings.add('own-output');
    return folded;
  }

  #selectsOutput({ emitted, index }: Step, inputs: readonly ScriptInput[]): boolean {
    const cause = defined(inputs[index], 'the input of a step');
    return emitted.some(({ streamId, type }) =>
      this.selects({ ...cause, streamId, type, tags: [], isDeletion: false }),
    );
  }

  async #select(inputs: readonly ScriptInput[], host: FoldHost): Promise<Batch> {
    const events: SentEvent[] = [];
    let bytes = 0;
    for (const [index, input] of inputs.entries()) {
      const isLateForLink = input.type === LINK_TYPE && index > 0 && host.isLate?.() === true;
      if (bytes > BATCH_BYTES || isLateForLink) return { events, consumed: index, fault: null };
      if (!this.#selection.has(input)) continue;
      const event = input.type === LINK_TYPE ? await this.#selection.follow(input, host) : input;
      if (event === null) {
        if (this.definition.kurrentRules && this.definition.types === null) this.warnings.add('dead-link');
        continue;
      }
      if (event !== input && host.hasOwner?.() === true && !this.#selection.has(event))
        this.warnings.add('foreign-link');
      events.push(this.#selection.toSent(event, input, index));
      bytes += event.data.length + event.metadata.length + input.metadata.length;
    }
    return { events, consumed: inputs.length, fault: null };
  }

  async #partition(whole: Batch, host: FoldHost): Promise<Batch> {
    const partitions: (string | null)[] = [];
    let fault: ScriptFault | null = null;
    for (let turn = 0; turn < TURNS && fault === null && partitions.length < whole.events.length; turn++) {
      const events = whole.events.slice(partitions.length, partitions.length + this.#eventsPerTurn);
      const answer = await this.#ask({ task: 'partition', events, states: new Map() });
      partitions.push(...answer.values);
      fault = answer.fault;
      if (host.isLate?.() === true) break;
    }
    const batch = cut(whole, partitions.length, fault);
    const events = batch.events.map((event, at) => ({ ...event, partition: partitions[at] ?? '' }));
    return { ...batch, events: events.filter((_, at) => partitions[at] !== null) };
  }

  async #handle(batch: Batch, states: Map<string, string | null>, host: FoldHost): Promise<Folded> {
    const { sharedPartition } = this.definition;
    const steps: Step[] = [];
    let done = 0;
    let bytes = 0;
    let fault: ScriptFault | null = null;
    for (let turn = 0; turn < TURNS && fault === null && done < batch.events.length && bytes < BATCH_BYTES; turn++) {
      const request = withStates(batch.events.slice(done, done + this.#eventsPerTurn), states);
      if (sharedPartition !== null) request.states.set(sharedPartition, states.get(sharedPartition) ?? null);
      const answer = await this.#ask({ task: 'fold', ...request });
      for (const step of answer.values) {
        if (step === null) continue;
        steps.push(step);
        states.set(step.partition, step.state);
        if (step.shared) states.set(step.shared.partition, step.shared.state);
        bytes += stepBytes(step);
      }
      const count = answer.values.length;
      if (count < request.events.length || count === this.#eventsPerTurn)
        this.#eventsPerTurn = Math.ceil(1.25 * count) + 16;
      done += count;
      fault = answer.fault;
      if (host.isLate?.() === true) break;
    }
    const end = cut(batch, done, fault);
    return { consumed: end.consumed, steps, fault: end.fault };
  }
}

/** Returns the first events, and the states that they need. */
function withStates(events: SentEvent[], all: Request['states']): Pick<Request, 'events' | 'states'> {
  const states: Request['states'] = new Map();
  let bytes = 0;
  for (const [at, { partition }] of events.entries()) {
    if (states.has(partition)) continue;
    if (bytes > STATE_BYTES) return { events: events.slice(0, at), states };
    const state = all.get(partition) ?? null;
    states.set(partition, state);
    bytes += state?.length ?? 0;
  }
  return { events, states };
}
