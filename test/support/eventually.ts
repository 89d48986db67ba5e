/**
 * Waits for a condition, with a timeout.
 */

/** Resolves once `condition` holds. After `millis` it rejects with an error that names `what`. */
export async function eventually(
  what: string,
  condition: () => boolean | Promise<boolean>,
  millis = 60_000,
): Promise<void> {
  const start = performance.now();
  while (!(await condition())) {
    const waited = performance.now() - start;
    if (waited > millis) throw new Error(`timed out after ${millis} ms waiting for ${what}`);
    // Many conditions call a server, so a long wait asks less often and leaves it the processor.
    await new Promise((resolve) => setTimeout(resolve, Math.min(25, 5 + waited / 50)));
  }
}
