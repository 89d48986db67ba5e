/**
 * Gives an event its data. Large data is parsed only when the script uses it, because parsed JSON
 * can take many times the memory of its text.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { ExactValues } from './exact-values.ts';

/** `large json` is known to be valid, and `json` may be invalid. */
export type DataKind = 'json' | 'large json' | 'other' | 'too large' | 'deletion';

/** An event as a script gets it. */
export type GuestEvent = Record<string, unknown> & { readonly bodyRaw: string | null };

export interface EventData {
  /** Returns undefined if the text is no JSON. */
  readonly parseIfValid: (text: string | null, hasLongNumbers: boolean) => unknown;
  /** Sets `isJson`, `data` and `body` if `bodyRaw` is JSON, and returns the event. */
  readonly withData: (event: GuestEvent, kind: DataKind, hasLongNumbers: boolean) => GuestEvent;
}

/** `tooLarge`: the error for data beyond the limit. */
export function eventData({ parse }: ExactValues, tooLarge: string): EventData {
  const absent = {
    get(): never {
      throw new Error(tooLarge);
    },
  };

  function parseIfValid(text: string | null, hasLongNumbers: boolean): unknown {
    try {
      return text ? parse(text, hasLongNumbers) : undefined;
    } catch (error) {
      if (error instanceof SyntaxError) return undefined;
      throw error;
    }
  }

  const withData: EventData['withData'] = (event, kind, hasLongNumbers) => {
    if (kind === 'too large') {
      return Object.defineProperties(event, { isJson: absent, data: absent, body: absent, bodyRaw: absent });
    }
    const { bodyRaw } = event;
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
  return { parseIfValid, withData };
}
