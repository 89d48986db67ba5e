/**
 * One script in its own instance of QuickJS. All limits are enforced here, outside of QuickJS.
 *
 * Invariant: the instance holds one event and one state at a time, and at most
 * {@link IDLE_BYTES} between events. Each event has a call of its own, for which the limits count.
 */
import { createHash } from 'node:crypto';
import { EvalFlags, JSException, QuickJS } from 'quickjs-wasi';
import type { JSValueHandle } from 'quickjs-wasi';
import { limits } from '../../../domain/limits.ts';
import { countText, validateCount, validateStreamId, validateText } from '../../../domain/validate/validate-text.ts';
import { systemClock } from '../../../lib/clock.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { KiB, MiB } from '../../../lib/sizes.ts';
import type { Guest } from './guest/handling.ts';
import { guestProgram } from './guest/program.ts';
import { batchFrom, columnOf, SHORT_LENGTH, shortData } from './headers.ts';
import type { Headers } from './headers.ts';
import { isSameResult, isShadowDue } from './kurrent/shadow-execution.ts';
import type { CallResult } from './kurrent/shadow-execution.ts';
import { kurrentTopLevel } from './kurrent/top-level.ts';
import type { Request, SentEvent } from './messages.ts';
import { scriptLimits, stateJson } from './script.ts';
import type { Emitted, ScriptFault, Step } from './script.ts';
import type { ScriptWarning } from './warnings.ts';

/** QuickJS calls its interrupt handler once in so many branches and calls. */
const STEPS_PER_INTERRUPT = 10_000;
/** A call of `emit`, `log` or `Math.random` takes about as long as this many steps. */
const STEPS_PER_HOST_CALL = 200;
const LOGS_PER_EVENT = 10;
/** Finds every integer beyond 2^53, but no time in microseconds. */
const LONG_NUMBER = /(?<![\d."])(?:9|\d\d)\d{15}/;
/** Rules out most texts first. V8 skips through a text only if the pattern has no quantifier. */
const SIXTEEN_DIGITS = new RegExp('\\d'.repeat(16));
/** A message to another thread has one copy of a shared array, however often it occurs. */
const NONE: readonly never[] = [];
/** The most that garbage, a batch and a shadow execution may hold between events. */
const IDLE_BYTES = 2 * MiB;
const BIGINT_ADVICE =
  'an integer beyond 2^53 is a BigInt: write Number(value) / 1000, or value / 1000n to keep its digits';

const hasLongNumber = (text: string | null): boolean =>
  text !== null && SIXTEEN_DIGITS.test(text) && LONG_NUMBER.test(text);
const textOf = (value: JSValueHandle): string => value.toString();

type Method = keyof Guest | 'nextBatch';

/** What one call into the script has used and caused. */
class Usage {
  event: SentEvent | null = null;
  mayEmit = false;
  steps = 0;
  randoms = 0;
  emittedBytes = 0;
  emitted: Emitted[] | null = null;
  streams: Set<string> | null = null;
  logs: string[] | null = null;
  /** A broken rule. It fails the call even if the script catches the error. */
  problem: string | null = null;
}

/** After a method has thrown, only `faultOf`, `warnings` and `memoryBytes` may be used. */
export class Machine {
  readonly warnings = new Set<ScriptWarning>();
  readonly #kurrentRules: boolean;
  readonly #methods: Partial<Record<Method, JSValueHandle>> = {};
  #vm!: QuickJS;
  #guest!: JSValueHandle;
  #memory = { buffer: new ArrayBuffer(0) };
  #usage = new Usage();
  #batch: readonly SentEvent[] = [];
  /** The index of the current event in the batch. */
  #at = 0;
  /** The offset of the current event's data in the joined data of the batch. */
  #dataAt = 0;
  /** The short text that the guest has returned last. Often it is the next event's state. */
  #last: string | undefined;
  #lines = 0;
  #calls = 0;

  constructor(kurrentRules: boolean) {
    this.#kurrentRules = kurrentRules;
  }

  /** The size of the instance's memory, which never shrinks. */
  get memoryBytes(): number {
    return this.#memory.buffer.byteLength;
  }

  /** Runs the top level, and returns its calls as JSON. Call it once, before the other methods. */
  async load(wasm: object, code: string): Promise<string> {
    const vm = await QuickJS.create({
      wasm,
      memoryLimit: scriptLimits.memoryBytes,
      maxStackSize: 256 * KiB,
      timezoneOffset: 0,
      interruptHandler: () => this.#mustStop(),
      wasi: (memory: { buffer: ArrayBuffer }) => {
        this.#memory = memory;
        return { clock_time_get: (_id: number, _precision: bigint, address: number) => this.#writeTime(address) };
      },
    });
    this.#vm = vm;
    // QuickJS has read the clock during its start, which is no fault of the script.
    this.#usage = new Usage();
    this.warnings.clear();
    const program = vm.evalCode(guestProgram(code, this.#kurrentRules), 'sandbox');
    this.#guest = vm.callFunction(program, vm.undefined, this.#hostObject());
    this.#lines = code.split('\n').length;
    // Inside a function, a stray brace would be no syntax error, or one at another place.
    vm.evalCode(code, 'script', EvalFlags.COMPILE_ONLY).dispose();
    const topLevel = this.#kurrentRules ? kurrentTopLevel(code, (text) => this.#compiles(text)) : `() => {${code}\n}`;
    return this.#call('load', [vm.evalCode(topLevel, 'script')]);
  }

  /** Yields the events. `partition` and `handle` take only the event that was yielded last. */
  *each(events: readonly SentEvent[]): Generator<SentEvent> {
    try {
      for (let first = 0; first < events.length; first += this.#batch.length) {
        this.#batch = batchFrom(events, first);
        this.#usage = new Usage();
        this.#call('nextBatch', [this.#vm.newString(this.#batch.map(shortData).join(''))]);
        this.#dataAt = 0;
        this.#at = 0;
        for (const event of this.#batch) {
          yield event;
          this.#at += 1;
          this.#dataAt += shortData(event).length;
        }
      }
    } finally {
      this.#batch = [];
    }
  }

  /** Returns the event's partition by `partitionBy`, or null. */
  partition(event: SentEvent): string | null {
    const partition = JSON.parse(this.#run('partition', event, null, null)[0]) as string | null;
    if (partition) validateStreamId(partition, () => 'the partition');
    return partition;
  }

  /** Runs the event's handler. `states` has the states before the event. */
  handle(event: SentEvent, states: Request['states'], sharedPartition: string | null): Step {
    const before = states.get(event.partition) ?? null;
    const sharedBefore = sharedPartition === null ? null : (states.get(sharedPartition) ?? null);
    // An update may have changed the rules, or begun to share the state.
    const given = this.#kurrentRules ? before : before && stateJson(before);
    const [state, result, shared] = this.#run('handle', event, given, sharedBefore && stateJson(sharedBefore));
    validateText(state, 1, scriptLimits.stateBytes, () => 'the state');
    if (result !== state) validateText(result, 0, scriptLimits.stateBytes, () => 'the result');
    const { index, partition } = event;
    const emitted = this.#usage.emitted ?? NONE;
    const logs = this.#usage.logs ?? NONE;
    const isChanged = state !== before;
    const step = { index, partition, state, isChanged, result: result === '' ? null : result, emitted, logs };
    if (sharedPartition === null || shared === '' || (shared === sharedBefore && partition !== sharedPartition))
      return step;
    validateText(shared, 1, scriptLimits.stateBytes, () => 'the shared state');
    return { ...step, shared: { partition: sharedPartition, state: shared } };
  }

  /** Describes what a method has thrown. */
  faultOf(error: unknown): ScriptFault {
    let message = errorMessage(error);
    let line: number | null = null;
    if (error instanceof JSException) {
      const place = /[ (]script:(\d+)/.exec(error.stack ?? '');
      if (place !== null) line = Math.min(Number(place[1]), this.#lines);
      if (message === 'out of memory')
        message = `the script needs more than ${scriptLimits.memoryBytes / MiB} MiB of memory`;
      else if (error.name !== 'Error') message = `${error.name}: ${message}`;
      if (error.name === 'TypeError' && /bigint/i.test(message)) message += `; ${BIGINT_ADVICE}`;
    }
    const { problem, logs } = this.#usage;
    return { message: (problem ?? message).slice(0, 1000).toWellFormed(), line, ...(logs && { logs }) };
  }

  /** Passes an event to the guest, and leaves its account in `#usage`. */
  #run(name: 'partition' | 'handle', event: SentEvent, state: string | null, shared: string | null): CallResult[0] {
    const began = systemClock.monotonicMillis();
    const outcome = this.#attempt(name, event, state, shared);
    this.#freeMemory();
    if (!this.#kurrentRules || this.warnings.has('memory')) return outcome[0];
    if (!isShadowDue(this.#calls++, systemClock.monotonicMillis() - began)) return outcome[0];
    const usage = this.#usage;
    try {
      if (!isSameResult(outcome, this.#attempt(`${name}InShadow`, event, state, shared))) this.warnings.add('memory');
    } catch {
      // The real call has succeeded, so a failure of its shadow is a different outcome too.
      this.warnings.add('memory');
    }
    this.#usage = usage;
    this.#freeMemory();
    return outcome[0];
  }

  #attempt(method: Method, event: SentEvent, state: string | null, shared: string | null): CallResult {
    this.#usage = new Usage();
    this.#usage.event = event;
    this.#usage.mayEmit = method.startsWith('handle');
    const { data, metadata, linkMetadata } = event;
    const hasLongNumbers = [data, metadata, linkMetadata, state, shared].some(hasLongNumber);
    const dataEnd = this.#dataAt + shortData(event).length;
    const values = [
      this.#at,
      hasLongNumbers,
      dataEnd > this.#dataAt ? this.#dataAt : data,
      dataEnd,
      state === this.#last || state,
      shared,
    ];
    // After a failure it is unknown what the guest has kept.
    this.#last = undefined;
    const text = this.#call(
      method,
      values.map((value) => this.#vm.hostToHandle(value)),
    );
    if (text.length <= SHORT_LENGTH) this.#last = text;
    const [first = '', result = first, sharedAfter = ''] = text.includes('\n') ? text.split('\n') : [text];
    return [[first, result, sharedAfter], this.#usage.emitted ?? NONE];
  }

  /** What one call has left must not count against the next one. */
  #freeMemory(): void {
    const vm = this.#vm;
    if (vm.getAllocatedSize() <= IDLE_BYTES) return;
    vm.runGC();
    if (!this.#kurrentRules || vm.getAllocatedSize() <= IDLE_BYTES) return;
    this.#call('endShadow', []);
    vm.runGC();
  }

  #call(name: Method, values: JSValueHandle[]): string {
    const vm = this.#vm;
    const method = (this.#methods[name] ??= this.#guest.getProp(name));
    try {
      const text = vm.callFunction(method, vm.undefined, ...values).consume(textOf);
      if (this.#usage.problem !== null) throw new Error(this.#usage.problem);
      return text;
    } finally {
      for (const value of values) value.dispose();
    }
  }

  #compiles(code: string): boolean {
    try {
      this.#vm.evalCode(code, 'script', EvalFlags.COMPILE_ONLY).dispose();
      return true;
    } catch (error) {
      if (error instanceof JSException && error.name === 'SyntaxError') return false;
      throw error;
    }
  }

  /**
   * Only the limit of steps interrupts a script. The moment of an interrupt depends on earlier
   * events, so it must not replace the error and the line of another problem.
   */
  #mustStop(): boolean {
    const usage = this.#usage;
    usage.steps += STEPS_PER_INTERRUPT;
    if (usage.steps <= scriptLimits.steps) return false;
    usage.problem ??= `the script takes more than ${countText(scriptLimits.steps)} steps`;
    return true;
  }

  #hostObject(): JSValueHandle {
    const vm = this.#vm;
    const host = vm.newObject();
    const define = (name: string, run: (...texts: string[]) => string | number | null): void => {
      // The library copies a returned handle, and leaves the original to us.
      let last: JSValueHandle | undefined;
      const callback = (...values: JSValueHandle[]): JSValueHandle => {
        this.#usage.steps += STEPS_PER_HOST_CALL;
        last?.dispose();
        last = vm.hostToHandle(run(...values.map(textOf)));
        return last;
      };
      host.setProp(name, vm.newFunction(name, callback));
    };
    define('log', (message) =>
      (this.#usage.logs ??= []).length < LOGS_PER_EVENT ? this.#usage.logs.push(message) : 0,
    );
    define('warn', (warning) => this.warnings.add(warning as ScriptWarning).size);
    define('column', (field) => JSON.stringify(columnOf(this.#batch, field as keyof Headers)));
    define('random', () => this.#random());
    define('emit', (streamId, type, data, metadata) => {
      try {
        // A script may catch the first error and go on, and each further error would be costly.
        if (this.#usage.problem === null) this.#emit({ streamId, type, data, metadata });
      } catch (error) {
        this.#usage.problem ??= errorMessage(error);
      }
      return this.#usage.problem;
    });
    return host;
  }

  #emit(event: Emitted): void {
    const usage = this.#usage;
    const output = (): string => 'the output of one event';
    if (!usage.mayEmit) throw new Error('emit() and linkTo() can only be called in a handler');
    if (event.metadata !== '' && !event.metadata.startsWith('{')) throw new Error('the metadata must be an object');
    usage.emittedBytes +=
      validateStreamId(event.streamId, () => 'the stream id') +
      validateText(event.type, 1, limits.eventTypeBytes, () => 'the event type') +
      // The caller adds its own fields to the metadata.
      validateText(event.metadata, 0, limits.metadataBytes - 4 * KiB, () => 'the metadata') +
      Buffer.byteLength(event.data);
    validateCount(usage.emittedBytes, 0, scriptLimits.emittedBytes, 'bytes', output);
    usage.emitted ??= [];
    validateCount(usage.emitted.length + 1, 0, scriptLimits.emittedEvents, 'events', output);
    validateCount(
      (usage.streams ??= new Set()).add(event.streamId).size,
      0,
      scriptLimits.emittedStreams,
      'streams',
      output,
    );
    usage.emitted.push(event);
  }

  /** Users store these numbers, so the formula must never change. */
  #random(): number {
    const event = this.#eventFor('Math.random()');
    const seed = JSON.stringify([event?.streamId, event?.id, this.#usage.randoms++]);
    return createHash('sha256').update(seed).digest().readUIntBE(0, 6) / 2 ** 48;
  }

  #writeTime(address: number): number {
    const event = this.#kurrentRules ? this.#usage.event : this.#eventFor('the current time');
    const micros = event?.createdAt ?? 0;
    if (this.#kurrentRules) this.warnings.add(event === null ? 'top-level-clock' : 'clock');
    new DataView(this.#memory.buffer).setBigUint64(address, BigInt(micros) * 1000n, true);
    return 0;
  }

  #eventFor(what: string): SentEvent | null {
    const usage = this.#usage;
    if (usage.event === null)
      usage.problem ??= `${what} is derived from the current event, so a script can use it only inside a handler`;
    return usage.event;
  }
}
