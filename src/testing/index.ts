/**
 * The public API of `graveyar-client/testing`. Only re-exports.
 */
export { startTestStore } from './test-store.ts';
export type { TestStore } from './test-store.ts';
export { given } from './given.ts';
