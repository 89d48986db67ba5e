/** Lets TEST_SEED choose the cases of fast-check too, so that a run of CI can be repeated. */
import { givenSeed } from '../support/runs.ts';

const seed = givenSeed();
if (seed !== null) (await import('fast-check')).configureGlobal({ seed });
