/** What trials have done. A run prints this, because a trial that does nothing passes too. */

/** Returns counts that are all 0. */
export function noCounts() {
  return {
    powerLosses: 0,
    /** Power losses before all members were ready. */
    duringStart: 0,
    /** Power losses that left the newer of two write-ahead logs whole, and the older one not. */
    holes: 0,
    /** The sectors that were in a write cache when the power failed. */
    sectorsKept: 0,
    sectorsLost: 0,
    /** Events. */
    acknowledged: 0,
    removals: 0,
    erasuresDone: 0,
  };
}

export type Counts = ReturnType<typeof noCounts>;
