// Folds events with a script, as the server and the command do.
import type { Sandbox } from '../../../src/jobs/projections/sandbox/sandbox.ts';
import type { FoldHost, ScriptFault, ScriptInput, Step } from '../../../src/jobs/projections/sandbox/script.ts';

export type Given = Partial<Omit<ScriptInput, 'data'>> & { readonly data?: string | Uint8Array };

export interface Outcome {
  readonly states: Record<string, string>;
  /** With the index in all events. */
  readonly steps: Step[];
  readonly warnings: string[];
  readonly fault: (ScriptFault & { index: number }) | null;
}

/** Events of the type `A` in the stream `order-1`, one second apart, unless they say otherwise. */
export function inputsOf(events: readonly Given[]): ScriptInput[] {
  return events.map((event, position) => ({
    id: `id-${position}`,
    streamId: 'order-1',
    type: 'A',
    revision: position,
    position,
    createdAt: (Date.UTC(2026, 0, 1) + 1000 * position) * 1000,
    contentType: 'application/json',
    metadata: new Uint8Array(),
    tags: [],
    ...event,
    data: Buffer.from(event.data ?? '{}'),
  }));
}

/** With a `batch` size, each batch gets a newly loaded script and at most two states. */
export async function foldAll(
  sandbox: Sandbox,
  text: string,
  events: readonly Given[],
  batch?: number,
  kurrentRules = false,
): Promise<Outcome> {
  const inputs = inputsOf(events);
  const states = new Map<string, string>();
  const host: FoldHost = {
    states: (partitions) => Promise.resolve(partitions.slice(0, batch && 2).map((key) => states.get(key) ?? null)),
    linked: (id, at) =>
      Promise.resolve(inputs.find(({ streamId, revision }) => streamId === id && revision === at) ?? null),
  };
  const steps: Step[] = [];
  const warnings = new Set<string>();
  let fault: Outcome['fault'] = null;
  for (let done = 0; done < inputs.length && fault === null;) {
    const script = await sandbox.load(text, 0, kurrentRules);
    const folded = await script.fold(inputs.slice(done, batch && done + batch), host);
    for (const name of [...script.definition.warnings, ...script.warnings]) warnings.add(name);
    script.close();
    for (const step of folded.steps) {
      states.set(step.partition, step.state);
      if (step.shared) states.set(step.shared.partition, step.shared.state);
      steps.push({ ...step, index: done + step.index });
    }
    done += folded.consumed;
    fault = folded.fault && { ...folded.fault, index: done };
  }
  return { states: Object.fromEntries(states), steps, fault, warnings: [...warnings] };
}
