/**
 * Sets the V8 flags that decide when a server collects garbage, and when it optimizes code.
 *
 * Most memory of a server is buffers: messages of sockets, and records on their way to the disk. V8
 * keeps buffers outside of its heap. By default it marks the whole heap whenever some buffers have
 * been added, no matter how large the heap is and how many buffers are still in use. Under load,
 * that can take a third of the CPU time.
 */
import { setFlagsFromString } from 'node:v8';
import { MiB } from '../../lib/sizes.ts';
import { planMemory } from './memory-plan.ts';

/** The heap that a busy server uses. It may grow by the memory plan's share for garbage. */
const BUSY_HEAP_BYTES = 64 * MiB;
/** Below the minimum, a fixed proportion is no larger than V8's own. */
const GROWTH_PERCENT = { min: 50, max: 300 };

/**
 * V8's default is 3,000, and it counts a call that runs half of a function as half. Code that runs
 * once for each group then stays slow for minutes.
 */
const CALLS_BEFORE_OPTIMIZING = 500;

/**
 * `memoryBytes` is what the process may use. May be called at any time. Applies to the whole
 * process from then on.
 */
export function tuneV8(memoryBytes: number): void {
  collectByHeapSize(memoryBytes);
  // After one burst, V8 would allocate parts of every later call in the old generation. They would
  // keep their whole calls alive until the next full collection.
  setFlagsFromString('--no-allocation-site-pretenuring');
  setFlagsFromString(`--invocation-count-for-turbofan=${CALLS_BEFORE_OPTIMIZING}`);
}

/**
 * Makes V8 count buffers towards the heap limit, which adapts to the memory in use: V8 then
 * collects garbage when heap and buffers have grown in proportion to that. Memory stays bounded by
 * the maximum heap size, which Node derives from the memory of the machine or container.
 *
 * The proportion is fixed unless there is little memory. V8's own becomes so small after a
 * collection in a quiet moment that the next load marks the heap several times a second.
 */
function collectByHeapSize(memoryBytes: number): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  const percent = Math.min(GROWTH_PERCENT.max, Math.floor((100 * planMemory(memoryBytes).garbage) / BUSY_HEAP_BYTES));
  if (percent >= GROWTH_PERCENT.min) setFlagsFromString(`--heap-growing-percent=${percent}`);
}
