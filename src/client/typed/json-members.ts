/**
 * Looks into parsed JSON. Pure.
 */

/** Returns whether the value is an object, and no array. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns the values at a path. As in a search, an array stands for its items. */
export function membersAt(value: unknown, path: readonly string[]): unknown[] {
  if (Array.isArray(value)) return value.flatMap((item) => membersAt(item, path));
  if (path.length === 0) return [value];
  if (!isObject(value)) return [];
  // A name may itself contain dots.
  return path.flatMap((_, at) => {
    const name = path.slice(0, at + 1).join('.');
    return Object.hasOwn(value, name) ? membersAt(value[name], path.slice(at + 1)) : [];
  });
}
