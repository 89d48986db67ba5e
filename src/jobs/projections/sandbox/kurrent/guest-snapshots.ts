/**
 * KurrentDB keeps a state without partitions in memory, so its scripts rely on values that JSON
 * loses: NaN, undefined, dates, collections and shared objects. A snapshot stores these values, so
 * that they last through batches and failovers too. `../../FORMAT.md` has its format.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { ExactValues } from '../guest/exact-values.ts';

export interface Snapshots {
  /**
   * Returns the text to store. It is only `json` if that loses nothing of the state, or if the
   * state is too large or too deep, or has a function or an instance of another class.
   * `result` is null without a transformation, and then `json` must be from the last `stringify`.
   */
  readonly withSnapshot: (json: string, state: unknown, result: string | null) => string;
  readonly fromSnapshot: (text: string) => unknown;
}

/** `sizeMax` bounds the work for one state. A value counts 4, and a text also its length. */
export function snapshots({ stringify, wasLossy }: ExactValues, sizeMax: number): Snapshots {
  const DEPTH_MAX = 64;

  function withSnapshot(json: string, state: unknown, result: string | null): string {
    if (json.length > sizeMax) return json;
    const isTransformed = result !== null && stringify(state, 'the state') !== json;
    if (!isTransformed && !wasLossy()) return json;
    const numbers = new Map<unknown, number>();
    let room = sizeMax;
    // A declaration would be hoisted, and so be created for each event.
    const encode = (value: unknown, depth: number): unknown => {
      room -= typeof value === 'string' ? 4 + value.length : 4;
      if (depth > DEPTH_MAX) room = -1;
      if (room < 0 || value === null) return null;
      if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return value;
      if (typeof value === 'bigint') return ['bigint', String(value)];
      if (typeof value === 'number') return ['number', String(value)];
      if (value === undefined) return ['undefined'];
      if (numbers.has(value)) return ['same', numbers.get(value)];
      numbers.set(value, numbers.size);
      const inner = (member: unknown): unknown => encode(member, depth + 1);
      switch (Object.getPrototypeOf(value)) {
        case Object.prototype: {
          const members: Record<string, unknown> = { ...value };
          for (const key of Object.keys(members)) members[key] = inner(members[key]);
          return members;
        }
        case Array.prototype:
          return ['array', Array.from(value as unknown[], inner)];
        case Set.prototype:
          return ['set', Array.from(value as Set<unknown>, inner)];
        case Map.prototype:
          return ['map', [...(value as Map<unknown, unknown>)].flat().map(inner)];
        case Date.prototype:
          return ['date', String(Number(value))];
        default:
          room = -1;
          return null;
      }
    };
    const root = encode(state, 0);
    if (room < 0) return json;
    const text = [json, JSON.stringify(root), ...(result === null ? [] : [result])].join('\t');
    return text.length > 3 * sizeMax ? json : text;
  }

  function fromSnapshot(text: string): unknown {
    const objects: unknown[] = [];
    const numbered = <T>(object: T): T => {
      objects.push(object);
      return object;
    };
    function decode(node: unknown): unknown {
      if (typeof node !== 'object' || node === null) return node;
      const [kind, content] = Array.isArray(node) ? (node as unknown[]) : ['object', node];
      const items = content as unknown[];
      switch (kind) {
        case 'undefined':
          return undefined;
        case 'number':
          return Number(content);
        case 'bigint':
          return BigInt(content as string);
        case 'same':
          return objects[content as number];
        case 'date':
          return numbered(new Date(Number(content)));
        case 'set':
          return items.reduce<Set<unknown>>((set, item) => set.add(decode(item)), numbered(new Set()));
        case 'map': {
          const map = numbered(new Map());
          for (let at = 0; at < items.length; at += 2) map.set(decode(items[at]), decode(items[at + 1]));
          return map;
        }
        default: {
          const members = numbered(content as Record<string, unknown>);
          for (const key of Object.keys(members)) members[key] = decode(members[key]);
          return members;
        }
      }
    }
    return decode(JSON.parse(text));
  }
  return { withSnapshot, fromSnapshot };
}
