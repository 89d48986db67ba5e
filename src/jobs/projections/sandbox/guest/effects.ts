/**
 * Gives a script `emit`, `linkTo`, `log` and `Math.random`.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { ExactValues } from './exact-values.ts';

/** All that leads out of QuickJS. */
interface GuestHost {
  /** Returns why the event is refused, or null. */
  emit(streamId: string, type: string, data: string, metadata: string): string | null;
  log(message: string): void;
  random(): number;
}

/** Emits an event whose data is already text. */
export type Write = (streamId: unknown, type: unknown, data: string, metadata: unknown) => void;

/** Defines the global functions. */
export function effects(host: GuestHost, { stringify }: ExactValues): Write {
  const fail = (message: string): never => {
    throw new Error(message);
  };

  function write(streamId: unknown, type: unknown, data: string, metadata: unknown): void {
    if (typeof streamId !== 'string') return fail(`the stream id must be a string, and is ${typeof streamId}`);
    if (typeof type !== 'string') return fail(`the event type must be a string, and is ${typeof type}`);
    const metadataText = (metadata ?? '') === '' ? '' : stringify(metadata, 'the metadata');
    // What is cut here is still too long, and is refused.
    const problem = host.emit(streamId.slice(0, 100_000), type.slice(0, 100_000), data, metadataText);
    if (problem !== null) fail(problem);
  }
  const emit = (streamId: unknown, type: unknown, data: unknown, metadata: unknown): void => {
    write(streamId, type, type === '$>' && typeof data === 'string' ? data : stringify(data, 'the data'), metadata);
  };
  const linkTo = (streamId: unknown, event: Record<string, unknown> | undefined, metadata: unknown): void => {
    const { sequenceNumber, streamId: target } = event ?? {};
    if (typeof sequenceNumber !== 'number' || typeof target !== 'string') return fail('linkTo() needs an event');
    write(streamId, '$>', `${sequenceNumber}@${target}`, metadata);
  };
  const shown = (value: unknown): string => {
    try {
      return typeof value === 'string' || value instanceof Error ? String(value) : stringify(value, '');
    } catch {
      return String(value);
    }
  };
  const log = (...values: unknown[]): void => host.log(values.map(shown).join(' ').slice(0, 1000));
  Object.assign(globalThis, { emit, linkTo, log, console: { log, info: log, warn: log, error: log } });
  Object.assign(Math, { random: () => host.random() });
  return write;
}
