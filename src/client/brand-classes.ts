/**
 * Makes `instanceof` work across copies of the SDK. A bundler may put several copies into one
 * process, where they share a client and so its errors.
 */

/**
 * Lets each class accept the instances of the class with the same key in another copy. The keys
 * must stay the same in all releases. The names of classes would not survive a minifier.
 */
export function brandClasses(classes: Readonly<Record<string, { readonly prototype: object }>>): void {
  for (const [key, branded] of Object.entries(classes)) {
    const brand = Symbol.for(`graveyar.${key}`);
    Object.defineProperty(branded.prototype, brand, { value: true });
    Object.defineProperty(branded, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        // An application's subclass inherits this method, and must accept only its own instances.
        if (this !== branded) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === 'object' && value !== null && brand in value;
      },
    });
  }
}
