/**
 * The entry point of the thread that runs all scripts. It answers each request within about one
 * time slice, so that scripts take turns.
 */
import { measureMemory } from 'node:vm';
import { parentPort, workerData } from 'node:worker_threads';
import { defined } from '../../../lib/assert.ts';
import { systemClock } from '../../../lib/clock.ts';
import { MiB } from '../../../lib/sizes.ts';
import { isJsonText } from '../../../lib/text/json-scanner.ts';
import { Machine } from './machine.ts';
import { stepBytes } from './messages.ts';
import type { Answer, Request, ThreadData, Yields } from './messages.ts';
import type { ScriptFault } from './script.ts';
import { findUnsupported, hasTypeArguments, withoutTypes } from './script-text.ts';

/** Node's types lack `WebAssembly`. */
declare const WebAssembly: { readonly Module: new (bytes: Uint8Array) => object };

const SLICE_MS = 20;
const SLICE_BYTES = 2 * MiB;
/** The memory of an instance whose script needs little. Less than half of it is resident. */
const INSTANCE_BYTES = 2 * MiB;
/** Bounds what instances have grown by, together with the dropped instances that still exist. */
const EXTRA_BYTES_MAX = 32 * MiB;

type Outcome = Omit<Answer, 'needsRestart'>;

const port = defined(parentPort, 'a parent thread');
const { wasm, current } = workerData as ThreadData;
const engine = new WebAssembly.Module(wasm);
const machines = new Map<number, Machine>();
/** An instance refers to its machine, so the instance is freed if the machine is. */
let dropped: { readonly machine: WeakRef<Machine>; readonly bytes: number }[] = [];

function drop(scriptId: number): void {
  const machine = machines.get(scriptId);
  if (machine !== undefined) dropped.push({ machine: new WeakRef(machine), bytes: machine.memoryBytes });
  machines.delete(scriptId);
}

function holdsTooMuch(): boolean {
  let bytes = dropped.reduce((sum, one) => sum + one.bytes, 0);
  for (const { memoryBytes } of machines.values()) bytes += Math.max(0, memoryBytes - INSTANCE_BYTES);
  return bytes > EXTRA_BYTES_MAX;
}

/** A new thread must load every script again, so a garbage collection is tried first. */
async function needsRestart(): Promise<boolean> {
  if (!holdsTooMuch()) return false;
  // An eager measurement is Node's documented way to start a collection without a flag of V8.
  await measureMemory({ execution: 'eager' });
  dropped = dropped.filter(({ machine }) => machine.deref() !== undefined);
  return holdsTooMuch();
}

async function run({ task, scriptId, code, kurrentRules, sharedPartition, events, states }: Request): Promise<Outcome> {
  const values: Yields[keyof Yields][] = [];
  const machine = machines.get(scriptId) ?? new Machine(kurrentRules);
  try {
    if (!machines.has(scriptId)) {
      machines.set(scriptId, machine);
      const calls = await machine.load(engine, code);
      if (task === 'load') values.push({ code, calls });
    }
    const end = systemClock.monotonicMillis() + SLICE_MS;
    let bytes = 0;
    for (const event of machine.each(events)) {
      Atomics.store(current, 0, values.length);
      const state = states.get(event.partition) ?? null;
      if (event.mustBeJson && !isJsonText(event.data ?? '')) values.push(null);
      else if (task === 'partition') values.push(machine.partition(event));
      else if (event.kind === 'deletion' && state === null && !kurrentRules) values.push(null);
      else {
        const step = machine.handle(event, states, sharedPartition);
        states.set(event.partition, step.state);
        if (step.shared) states.set(step.shared.partition, step.shared.state);
        values.push(step);
        bytes += stepBytes(step);
      }
      if (bytes > SLICE_BYTES || systemClock.monotonicMillis() > end) break;
    }
    return { values, fault: null, warnings: machine.warnings };
  } catch (error) {
    drop(scriptId);
    return { values, fault: machine.faultOf(error), warnings: machine.warnings };
  }
}

/** Tries the text as JavaScript first, because Node's parser of TypeScript is large. */
async function load(request: Request): Promise<Outcome> {
  const refuse = (fault: ScriptFault): Outcome => ({ values: [], fault });
  const unsupported = findUnsupported(request.code, request.kurrentRules);
  if (unsupported !== null) return refuse(unsupported);
  const plain = await run(request);
  if (plain.fault?.message.startsWith('SyntaxError') !== true && !hasTypeArguments(request.code)) return plain;
  const code = withoutTypes(request.code);
  if (typeof code !== 'string') return plain.fault === null ? plain : refuse(code);
  drop(request.scriptId);
  return run({ ...request, code });
}

// A number is the id of a script that was closed. A rejection ends the thread with its error.
port.on('message', (request: Request | number) => {
  if (typeof request === 'number') {
    drop(request);
    return;
  }
  void (request.task === 'load' ? load(request) : run(request)).then(async (outcome) => {
    port.postMessage({ ...outcome, needsRestart: await needsRestart() } satisfies Answer);
  });
});
port.postMessage('ready');
