/**
 * Refuses values that would not come back from JSON as they are. Two harmless changes are allowed:
 * an undefined member is left out, and -0 becomes 0.
 */
import { invalid } from '../arguments.ts';

const RULE = 'text, finite numbers, booleans, null, arrays and plain objects';
/** Keeps this check and `JSON.stringify` within the stack, and ends a cycle. */
const DEPTH_MAX = 256;

/** Throws an InvalidArgumentError with the path of the first member that JSON would change. */
export function checkJson(value: unknown, field: string): void {
  const fault = faultIn(value, 0);
  if (fault === 'too deep') {
    throw invalid(field, 'contains itself, or is nested too deeply', `at most ${DEPTH_MAX} levels`);
  }
  if (fault !== null) throw invalid(field + fault.path, `is ${fault.what}, which JSON cannot hold`, RULE);
}

/** Returns whether JSON can hold the value. */
export function isJson(value: unknown): boolean {
  return faultIn(value, 0) === null;
}

/**
 * Returns whether the value is an object of no class, also if another realm made it, as in Jest.
 */
export function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Returns the name of an object's class, for messages. */
export function classOf(value: object): string {
  return (value as { constructor?: { name: string } }).constructor?.name ?? 'unknown';
}

function faultIn(value: unknown, depth: number): { path: string; what: string } | 'too deep' | null {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return null;
  if (typeof value === 'number') return Number.isFinite(value) ? null : { path: '', what: String(value) };
  if (typeof value !== 'object') return { path: '', what: value === undefined ? 'undefined' : `a ${typeof value}` };
  if (depth === DEPTH_MAX) return 'too deep';
  const isArray = Array.isArray(value);
  if (!isArray && !isPlainObject(value)) return { path: '', what: `an instance of ${classOf(value)}` };
  for (const [key, member] of isArray ? (value as unknown[]).entries() : Object.entries(value)) {
    const fault = member === undefined && !isArray ? null : faultIn(member, depth + 1);
    if (fault === 'too deep') return fault;
    if (fault !== null) return { ...fault, path: (isArray ? `[${key}]` : `.${key}`) + fault.path };
  }
  return null;
}
