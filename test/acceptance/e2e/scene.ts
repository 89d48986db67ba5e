/**
 * What all phases of a run share.
 */
import type { ClientOptions } from '../../../src/client/index.ts';
import type { Image, TestCluster } from './test-cluster.ts';

/** What a phase works with. */
export interface Scene {
  readonly cluster: TestCluster;
  /** The first image, and another name for the same image. */
  readonly images: readonly [now: Image, next: Image];
  /** The number of appends acknowledged so far. */
  readonly acknowledged: () => number;
  /** Starts the appending client. Called once. */
  readonly beginToAppend: () => void;
  /** Further appends connect with these options. */
  readonly useFromNow: (options: ClientOptions) => void;
  /** Why an append was last repeated; empty: none was. */
  readonly lastRetry: () => string;
  /** Pauses the appends while `work` runs. */
  readonly quietly: (work: () => Promise<void>) => Promise<void>;
  /** Adds a line to the report. */
  readonly note: (line: string) => void;
}

/** The number of members in most phases. */
export const MEMBERS = 3;

/** The longest time without an acknowledged append. */
export const PROGRESS_MILLIS = 90_000;

/** Resolves when ten more appends are acknowledged. */
export async function appendsGoOn({ cluster, acknowledged }: Scene): Promise<void> {
  const before = acknowledged();
  const enough = (): Promise<string | null> =>
    Promise.resolve(acknowledged() >= before + 10 ? null : `${acknowledged() - before} so far`);
  await cluster.until('appends to be acknowledged', enough, PROGRESS_MILLIS);
}
