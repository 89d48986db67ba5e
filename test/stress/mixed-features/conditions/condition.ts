/**
 * What a story runs on, if not on sound machines with RocksDB.
 */
import type { Feature } from '../feature.ts';
import type { World } from '../world.ts';

/** It is opened once for all stories of a run. Each story has its own {@link Site}. */
export interface Condition {
  /** Prepares the machines of a story, whose data directories will be below `disks`. */
  site(disks: string): Promise<Site>;
  close?(): Promise<void>;
}

export interface Site {
  /** These come after the usual flags of each server. */
  flags(): readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** If the servers share a database: switches to a new keyspace, and returns its URL. */
  readonly newKeyspace?: () => Promise<string>;
  /** The operations that make the condition worse and better. */
  feature?(world: World): Feature;
  close?(): Promise<void>;
}

export const SOUND_SITE: Site = { flags: () => ['--disk-reserve=0'] };
