/**
 * One script in its own instance of QuickJS. All limits are enforced here, outside of QuickJS.
 *
 * Invariant: the instance holds one event and one state at a time, and nothing between events. So
 * the size of a batch cannot make a script exceed a limit.
 */
import { createHash } from 'node:crypto';
import { EvalFlags, JSException, QuickJS } from 'quickjs-wasi';
import type { JSValueHandle } from 'quickjs-wasi';
import { limits } from '../../../domain/limits.ts';
import { countText, validateCount, validateStreamId, validateText } from '../../../domain/validate/validate-text.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { KiB, MiB } from '../../../lib/sizes.ts';
import { formatEventTime } from '../../../lib/text/event-time.ts';
import { declarations } from './guest/declarations.ts';
import { effects } from './guest/effects.ts';
import { exactValues } from './guest/exact-values.ts';
import { handling, withPlainErrors } from './guest/handling.ts';
import type { Guest, Header } from './guest/handling.ts';
import { lockDown } from './guest/lock-down.ts';
import type { SentEvent } from './messages.ts';
import { scriptLimits } from './script.ts';
import type { Emitted, ScriptFault, Step } from './script.ts';

/** QuickJS calls its interrupt handler once in so many branches and calls. */
const STEPS_PER_INTERRUPT = 10_000;
/** A call of `emit`, `log` or `Math.random` takes about as long as this many steps. */
const STEPS_PER_HOST_CALL = 200;
const LOGS_PER_EVENT = 10;
const LONG_NUMBER = /(?<![\d."])\d{16}/;
const GUEST = `'use strict'; (host) => {
  const values = (${String(exactValues)})(${scriptLimits.emittedBytes});
  (${String(effects)})(host, values);
  const guest = (${String(handling)})(values, (${String(declarations)})(), (${String(lockDown)})(),
    'the data of the event is larger than the ${scriptLimits.dataBytes / MiB} MiB that a script can read');
  for (const name in guest) guest[name] = (${String(withPlainErrors)})(guest[name]);
  return guest;
}`;

/** What one call into the script has used and caused. */
class Usage {
  event: SentEvent | null = null;
  mayEmit = false;
  steps = 0;
  randoms = 0;
  emittedBytes = 0;
  readonly emitted: Emitted[] = [];
  readonly streams = new Set<string>();
  readonly logs: string[] = [];
  /** A broken rule. It fails the call even if the script catches the error. */
  problem: string | null = null;
}

/** After a method has thrown, only `faultOf` and `memoryBytes` may be used. */
export class Machine {
  #vm!: QuickJS;
  #guest!: Record<keyof Guest, JSValueHandle>;
  #memory = { buffer: new ArrayBuffer(0) };
  #usage = new Usage();
  #lines = 0;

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
    const guest = vm.callFunction(vm.evalCode(GUEST, 'sandbox'), vm.undefined, this.#hostObject());
    this.#guest = {
      load: guest.getProp('load'),
      partition: guest.getProp('partition'),
      handle: guest.getProp('handle'),
    };
    this.#lines = code.split('\n').length;
    // Inside a function, a stray brace would be no syntax error, or one at another place.
    vm.evalCode(code, 'script', EvalFlags.COMPILE_ONLY).dispose();
    const topLevel = vm.evalCode(`() => {${code}\n}`, 'script');
    return this.#call('load', [topLevel]);
  }

  /** Returns the event's partition by `partitionBy`, or "". */
  partition(event: SentEvent): string {
    const partition = this.#call('partition', this.#begin(event, null));
    if (partition !== '') validateStreamId(partition, () => 'the partition');
    return partition;
  }

  /** Runs the event's handler. `before`: the partition's state, or null if it has none. */
  handle(event: SentEvent, before: string | null): Step {
    const values = this.#begin(event, before);
    this.#usage.mayEmit = true;
    const [state = '', result = state] = this.#call('handle', values).split('\n');
    validateText(state, 1, scriptLimits.stateBytes, () => 'the state');
    if (result !== state) validateText(result, 0, scriptLimits.stateBytes, () => 'the result');
    const { index, partition } = event;
    const { emitted, logs } = this.#usage;
    const isChanged = state !== before;
    return { index, partition, state, isChanged, result: result === '' ? null : result, emitted, logs };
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
    }
    return { message: (this.#usage.problem ?? message).slice(0, 1000).toWellFormed(), line };
  }

  /** Starts the account of an event, and returns the arguments for the guest. */
  #begin(event: SentEvent, state: string | null): JSValueHandle[] {
    this.#usage = new Usage();
    this.#usage.event = event;
    const { data, metadata, linkMetadata } = event;
    const header: Header = [
      event.streamId,
      event.type,
      event.revision,
      event.position,
      event.id,
      formatEventTime(event.createdAt),
      event.tags,
      metadata,
      linkMetadata,
      event.partition,
      event.kind,
      [data, metadata, linkMetadata, state].some((text) => text !== null && LONG_NUMBER.test(text)),
    ];
    return [JSON.stringify(header), data, state].map((text) =>
      text === null ? this.#vm.null : this.#vm.newString(text),
    );
  }

  #call(name: keyof Guest, values: JSValueHandle[]): string {
    const vm = this.#vm;
    const text = vm.callFunction(this.#guest[name], vm.undefined, ...values).consume(String);
    for (const value of values) if (value !== vm.null) value.dispose();
    if (this.#usage.problem !== null) throw new Error(this.#usage.problem);
    // The garbage of this event must not count against the next one.
    if (vm.getAllocatedSize() > 2 * MiB) vm.runGC();
    return text;
  }

  #mustStop(): boolean {
    const usage = this.#usage;
    usage.steps += STEPS_PER_INTERRUPT;
    if (usage.steps > scriptLimits.steps)
      usage.problem ??= `the script takes more than ${countText(scriptLimits.steps)} steps`;
    return usage.problem !== null;
  }

  #hostObject(): JSValueHandle {
    const vm = this.#vm;
    const host = vm.newObject();
    const define = (name: string, run: (...texts: string[]) => string | number): void => {
      // The library copies a returned handle, and leaves the original to us.
      let last: JSValueHandle | undefined;
      const callback = (...values: JSValueHandle[]): JSValueHandle => {
        this.#usage.steps += STEPS_PER_HOST_CALL;
        last?.dispose();
        last = vm.hostToHandle(run(...values.map(String)));
        return last;
      };
      host.setProp(name, vm.newFunction(name, callback));
    };
    define('log', (message) => (this.#usage.logs.length < LOGS_PER_EVENT ? this.#usage.logs.push(message) : 0));
    define('random', () => this.#random());
    define('emit', (streamId, type, data, metadata) => {
      try {
        this.#emit({ streamId, type, data, metadata });
      } catch (error) {
        this.#usage.problem ??= errorMessage(error);
      }
      return this.#usage.problem ?? '';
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
    validateCount(usage.emitted.length + 1, 0, scriptLimits.emittedEvents, 'events', output);
    validateCount(usage.streams.add(event.streamId).size, 0, scriptLimits.emittedStreams, 'streams', output);
    usage.emitted.push(event);
  }

  /** Users store these numbers, so the formula must never change. */
  #random(): number {
    const event = this.#eventFor('Math.random()');
    const seed = JSON.stringify([event?.streamId, event?.id, this.#usage.randoms++]);
    return createHash('sha256').update(seed).digest().readUIntBE(0, 6) / 2 ** 48;
  }

  #writeTime(address: number): number {
    const micros = this.#eventFor('the current time')?.createdAt ?? 0;
    new DataView(this.#memory.buffer).setBigUint64(address, BigInt(micros) * 1000n, true);
    return 0;
  }

  #eventFor(what: string): SentEvent | null {
    const usage = this.#usage;
    if (usage.event === null) usage.problem ??= `${what} comes from the event, so the top level cannot use it`;
    return usage.event;
  }
}
