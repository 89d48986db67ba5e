/**
 * Makes the built-in objects of QuickJS constant, so that no event can leave anything in them.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */

export interface LockDown {
  /**
   * Forbids new properties of built-in objects, and throws if the script has added one. With
   * `mayExtend`, the objects that the script has extended stay open instead.
   */
  readonly seal: (mayExtend: boolean) => void;
  /**
   * Removes the variables that the script has assigned without declaring them, and what it has
   * added to built-in objects. Returns a function that puts them back, if there were any.
   */
  readonly takeAdditions: () => (() => void) | null;
}

/**
 * Removes what is not deterministic, and fixes all existing properties. `reachesGlobal` says
 * whether the script may inspect the global object.
 */
export function lockDown(reachesGlobal: boolean): LockDown {
  for (const name of ['WeakRef', 'FinalizationRegistry', 'performance', 'Promise', 'queueMicrotask']) {
    Reflect.deleteProperty(globalThis, name);
  }
  Reflect.deleteProperty(Error, 'stackTraceLimit');
  Reflect.deleteProperty(Error, 'prepareStackTrace');
  // This makes "__proto__" an ordinary key of a state.
  Reflect.deleteProperty(Object.prototype, '__proto__');

  // The search for new global variables before each event is much faster if the global object
  // inherits the built-in names. Only a script that inspects that object could tell.
  if (!reachesGlobal) {
    Object.setPrototypeOf(globalThis, Object.defineProperties({}, Object.getOwnPropertyDescriptors(globalThis)));
    for (const key of Reflect.ownKeys(globalThis)) Reflect.deleteProperty(globalThis, key);
  }

  // No global name leads to the prototypes of these values.
  const hidden = [[].values(), new Map().keys(), new Set().keys(), ''[Symbol.iterator](), ''.matchAll(/a/g)];
  const found = new Set<unknown>([globalThis, ...hidden, function* () {}]);
  const builtInKeys = new Map<object, readonly PropertyKey[]>();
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
    if (object !== globalThis) builtInKeys.set(object, keys);
  }

  const open: [object, () => PropertyKey[]][] = [[globalThis, () => Object.keys(globalThis)]];
  return {
    seal(mayExtend) {
      for (const [object, keys] of builtInKeys) {
        if (Reflect.ownKeys(object).length === keys.length) {
          Object.preventExtensions(object);
          continue;
        }
        const added = (): PropertyKey[] => Reflect.ownKeys(object).filter((key) => !keys.includes(key));
        open.push([object, added]);
        const name = added().find((key) => !mayExtend || !Reflect.deleteProperty(object, key));
        if (name === undefined) continue;
        throw new Error(`adding "${String(name)}" to a built-in object is not supported; write a function instead`);
      }
      builtInKeys.clear();
    },
    takeAdditions() {
      if (open.length === 1 && Object.keys(globalThis).length === 0) return null;
      const taken: [object, PropertyKey, PropertyDescriptor][] = [];
      for (const [object, added] of open) {
        for (const key of added()) {
          taken.push([object, key, Reflect.getOwnPropertyDescriptor(object, key) ?? {}]);
          Reflect.deleteProperty(object, key);
        }
      }
      return () => {
        for (const property of taken) Reflect.defineProperty(...property);
      };
    },
  };
}
