/**
 * Makes the built-in objects of QuickJS constant, so that no event can leave anything in them.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */

/**
 * Removes what is not deterministic, and fixes all existing properties. The returned function also
 * forbids new properties. It throws if the script has added one in between.
 */
export function lockDown(): () => void {
  for (const name of ['WeakRef', 'FinalizationRegistry', 'performance', 'Promise', 'queueMicrotask']) {
    Reflect.deleteProperty(globalThis, name);
  }
  Reflect.deleteProperty(Error, 'stackTraceLimit');
  Reflect.deleteProperty(Error, 'prepareStackTrace');
  // This makes "__proto__" an ordinary key of a state.
  Reflect.deleteProperty(Object.prototype, '__proto__');

  // No global name leads to the prototypes of these values.
  const hidden = [[].values(), new Map().keys(), new Set().keys(), ''[Symbol.iterator](), ''.matchAll(/a/g)];
  const found = new Set<unknown>([globalThis, ...hidden, function* () {}]);
  const keyCounts = new Map<object, number>();
  // A read-only property would also forbid `state.constructor = 1` on the objects that inherit it.
  const inherited = new Set<object>([Object.prototype, Error.prototype, TypeError.prototype, RangeError.prototype]);
  const overridable = (key: PropertyKey, constant: unknown): PropertyDescriptor => ({
    get: () => constant,
    set(value: unknown) {
      Reflect.defineProperty(this, key, { value, writable: true, enumerable: true, configurable: true });
    },
  });
  for (const each of found) {
    if (Object(each) !== each) continue;
    const object = each as object;
    const keys = Reflect.ownKeys(object);
    found.add(Object.getPrototypeOf(object));
    for (const key of keys) {
      const old = Reflect.getOwnPropertyDescriptor(object, key) as Record<string, unknown>;
      const fixed = !('value' in old)
        ? {}
        : inherited.has(object)
          ? overridable(key, old['value'])
          : { writable: false };
      for (const part of Object.values({ ...old, ...fixed })) found.add(part);
      const enumerable = object !== globalThis && old['enumerable'] === true;
      Object.defineProperty(object, key, { ...fixed, enumerable, configurable: false });
    }
    if (object !== globalThis) keyCounts.set(object, keys.length);
  }

  return () => {
    for (const [object, count] of keyCounts) {
      if (Reflect.ownKeys(Object.preventExtensions(object)).length === count) continue;
      const name = String(Object.getOwnPropertyNames(object).at(-1));
      throw new Error(`adding "${name}" to a built-in object is not supported; write a function instead`);
    }
    keyCounts.clear();
  };
}
