/**
 * The memory of each server in a benchmark, which is what the chart gives a member. `npm run bench`
 * and `npm run chaos` pass it to every server that has no `--memory-limit` of its own.
 */
export const SERVER_MEMORY_MIB = 1024;
