/**
 * Bounds maps that remember only the newest entries. A map keeps the order in which its keys were
 * added: delete a key before you set it again, so that it counts as new.
 */

/** Removes the oldest entries until there are at most `max`. */
export function dropOldest(map: Map<unknown, unknown>, max: number): void {
  for (const oldest of map.keys()) {
    if (map.size <= max) return;
    map.delete(oldest);
  }
}
