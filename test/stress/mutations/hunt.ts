/**
 * Runs the check that the table specifies for a planted fault, and prints the result as one JSON
 * line. Run it with `node --import ./test/stress/mutations/plant.ts test/stress/mutations/hunt.ts`
 * and PLANTED_FAULT. Without the planted fault, it must find nothing.
 */
import { keepProcessAlive } from '../../../src/lib/clock.ts';
import { runCampaign } from '../simulation/campaign/campaign.ts';
import { SCENARIOS } from './scenarios.ts';
import { FAULTS } from './table.ts';

/** The result of a hunt. */
export interface HuntResult {
  readonly caught: boolean;
  /** Number of seeds run; 0 for a scenario. */
  readonly seeds: number;
  readonly events: number;
  /** The violated promise, or an empty string. */
  readonly message: string;
}

async function hunt(name: string): Promise<HuntResult> {
  const fault = FAULTS.find((candidate) => candidate.name === name);
  if (fault === undefined) throw new Error(`there is no fault with the name ${name}`);
  const { caughtBy } = fault;
  if ('scenario' in caughtBy) {
    try {
      await SCENARIOS[caughtBy.scenario]();
      return { caught: false, seeds: 0, events: 0, message: '' };
    } catch (error) {
      return { caught: true, seeds: 0, events: 0, message: error instanceof Error ? error.message : String(error) };
    }
  }
  if ('file' in caughtBy) throw new Error(`only Vitest can run the test that catches ${name}`);
  const { nodes = 'core' } = caughtBy;
  const options = { nodes, from: 1, to: caughtBy.seeds, eventsMax: null, twice: 0, failures: 1 };
  const { seeds, events, failures } = await runCampaign(options);
  return { caught: failures.length > 0, seeds, events, message: failures[0]?.message ?? '' };
}

const release = keepProcessAlive();
console.log(JSON.stringify(await hunt(process.env['PLANTED_FAULT'] ?? '')));
release();
