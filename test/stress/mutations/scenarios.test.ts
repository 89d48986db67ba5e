// The scenarios that catch planted faults hold for the unchanged source.
import { describe, expect, it } from 'vitest';
import { SCENARIOS } from './scenarios.ts';

describe('scenarios', () => {
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    it(name, async () => {
      const work = async (): Promise<void> => scenario();
      await expect(work()).resolves.toBeUndefined();
    });
  }
});
