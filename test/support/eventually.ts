/**
 * Waits for a condition, with a timeout.
 */

/** Resolves once `condition` holds. After `millis` it rejects with an error that names `what`. */
export async function eventually(
  what: string,
  condition: () => boolean | Promise<boolean>,
  millis = 60_000,
): Promise<void> {
  const end = performance.now() + millis;
  while (!(await condition())) {
    if (performance.now() > end) throw new Error(`timed out after ${millis} ms waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}
