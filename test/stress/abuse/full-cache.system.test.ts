// The part of `full-cache.long.test.ts` that is cheap enough for CI.
import { it } from 'vitest';
import { snapshotAndErase } from './full-cache.ts';

it('members with 256 MiB and a full cache survive a snapshot and an erasure', { timeout: 600_000 }, () =>
  snapshotAndErase(256),
);
