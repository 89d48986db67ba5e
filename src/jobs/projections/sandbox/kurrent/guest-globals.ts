/**
 * The global names that only scripts under KurrentDB's rules have.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { Write } from '../guest/effects.ts';
import type { GuestEvent } from '../guest/event-data.ts';
import type { ScriptWarning } from '../warnings.ts';

/** Defines `linkStreamTo` and `copyTo`. */
export function kurrentFunctions(write: Write, warn: (warning: ScriptWarning) => void): void {
  const linkStreamTo = (streamId: unknown, linked: unknown, metadata: unknown): void => {
    if (typeof linked !== 'string' || linked === '') throw new Error('linkStreamTo() needs two stream ids');
    write(streamId, '$@', linked, metadata);
  };
  const copyTo = (streamId: unknown, event: GuestEvent | undefined, metadata: object | undefined): void => {
    if (event?.['isJson'] !== true) throw new Error('copyTo() needs an event whose data is JSON');
    const members = Object.entries({ ...(event['metadata'] as object), ...metadata });
    const kept = members.filter(([name]) => !name.startsWith('$') || name === '$correlationId');
    write(streamId, event['eventType'], (event['bodyRaw'] ?? '') as string, Object.fromEntries(kept));
    warn('copy-to');
  };
  Object.assign(globalThis, { linkStreamTo, copyTo });
}

/** Ends the text of a date with the name of the time zone, which QuickJS leaves out. */
export function zoneName(): void {
  for (const method of ['toString', 'toTimeString'] as const) {
    const plain = Reflect.get(Date.prototype, method);
    Date.prototype[method] = function (this: Date) {
      return plain.call(this).replace('GMT+0000', '$& (Coordinated Universal Time)');
    };
  }
}

/** Defines `RegExp.$1` to `RegExp.$9`. It slows every match, so only their users get them. */
export function lastMatch(): void {
  const exec = Reflect.get(RegExp.prototype, 'exec');
  // As a global variable, the match is removed before the next event.
  const variables = globalThis as { $lastMatch?: readonly string[] };
  RegExp.prototype.exec = function (this: RegExp, text) {
    const match = exec.call(this, text);
    if (match !== null) variables.$lastMatch = [...match];
    return match;
  };
  for (let group = 1; group <= 9; group++) {
    Object.defineProperty(RegExp, `$${group}`, { get: () => variables.$lastMatch?.[group] ?? '', configurable: true });
  }
}
