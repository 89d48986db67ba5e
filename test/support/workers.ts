/**
 * The switch that gives the servers of tests worker threads: `TEST_WORKERS=2`.
 */

const setting = process.env['TEST_WORKERS'];

/** The number of workers of a server that runs in the test's own process. */
export const TEST_WORKERS = Number(setting ?? 0);

/** The same for a server process. */
export const WORKERS_ENVIRONMENT: Readonly<Record<string, string>> = { GRAVEYAR_WORKERS: setting ?? '0' };
