/**
 * Reads the definition of one consumer group from `$groups`. Unlike the directory, which only the
 * leader has, it works on every member.
 */
import type { EventPipeline } from '../../../pipeline/event-pipeline.ts';
import { GROUPS_STREAM, readChange } from './records.ts';
import type { GroupDefinition } from './records.ts';
import { streamEvents } from '../../../pipeline/read/stream-reads.ts';

/** A definition, and the position of its creation. Earlier state belongs to a deleted namesake. */
export type StoredDefinition = GroupDefinition & { readonly position: number };

export class StoredGroup {
  readonly name: string;
  readonly #pipeline: EventPipeline;
  #definition: StoredDefinition | null = null;
  /** The first revision that was not read. */
  #next = 0;

  constructor(pipeline: EventPipeline, name: string) {
    this.#pipeline = pipeline;
    this.name = name;
  }

  /** Returns the current definition, or null without one. Later calls read only what is new. */
  async read(signal: AbortSignal): Promise<StoredDefinition | null> {
    const quoted = Buffer.from(JSON.stringify(this.name));
    for await (const event of streamEvents(this.#pipeline, GROUPS_STREAM, signal, this.#next)) {
      this.#next = event.revision + 1;
      // Validating the definitions of all other consumer groups would take much longer.
      const change = Buffer.from(event.data).includes(quoted) ? readChange(event) : null;
      if (change === null) continue;
      if (change.kind === 'created') {
        if (change.definition.name === this.name) this.#definition = { ...change.definition, position: event.position };
      } else if (change.name === this.name && this.#definition !== null) {
        this.#definition = change.kind === 'deleted' ? null : { ...this.#definition, ...change };
      }
    }
    return this.#definition;
  }
}
