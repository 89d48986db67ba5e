/**
 * Gives an event its data. Large data is parsed only when the script uses it, because parsed JSON
 * can take many times the memory of its text.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { DataKind } from '../messages.ts';
import type { ExactValues } from './exact-values.ts';

/** An event as a script gets it. */
export type GuestEvent = Record<string, unknown>;

/** Sets `isJson`, `data` and `body` if `bodyRaw` is JSON, and returns the event. */
export type WithData = (event: GuestEvent, kind: DataKind, hasLongNumbers: boolean) => GuestEvent;

/** `tooLarge`: the error for data beyond the limit. */
export function eventData({ parseIfValid }: ExactValues, tooLarge: string): WithData {
  const absent = {
    get(): never {
      throw new Error(tooLarge);
    },
  };

  return (event, kind, hasLongNumbers) => {
    if (kind === 'too large') {
      return Object.defineProperties(event, { isJson: absent, data: absent, body: absent, bodyRaw: absent });
    }
    const bodyRaw = event['bodyRaw'] as string | null;
    let data = kind === 'json' ? parseIfValid(bodyRaw, hasLongNumbers) : undefined;
    if (data !== undefined) {
      event['isJson'] = true;
      event['data'] = data;
      event['body'] = data;
    }
    if (kind !== 'large json') return event;
    const onDemand = (name: string): PropertyDescriptor => ({
      get: () => (data ??= parseIfValid(bodyRaw, hasLongNumbers)),
      set: (value: unknown) => Reflect.defineProperty(event, name, { value, writable: true }),
    });
    return Object.defineProperties(event, { isJson: { value: true }, data: onDemand('data'), body: onDemand('body') });
  };
}
