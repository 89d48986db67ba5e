/**
 * A `for await` loop that does not keep its last item in memory while it waits for the next one. V8
 * keeps all variables of a suspended function, so each idle subscriber would hold its last event.
 */

/** Calls `handle` for each item in turn. Rejects if `handle` or `source` throws. */
export async function forEachArriving<Item>(
  source: AsyncIterable<Item>,
  handle: (item: Item) => Promise<void>,
): Promise<void> {
  const items = source[Symbol.asyncIterator]();
  // Not an async function, which would keep the item while `handle` waits.
  const step = (next: IteratorResult<Item>): Promise<boolean> | boolean =>
    next.done !== true && handle(next.value).then(() => true);
  try {
    while (await items.next().then(step));
  } finally {
    await items.return?.();
  }
}
