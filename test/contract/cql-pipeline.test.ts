// Runs the contracts of the pipeline on two nodes over a CQL database in memory.
import { leaderAndFollower } from '../support/cql/cql-subjects.ts';
import { memoryTables } from '../support/cql/memory-tables.ts';
import { appendContract } from './append.contract.ts';
import { readContract } from './read.contract.ts';
import { forgottenIdsContract, removalWhileReadingContract, streamLifeContract } from './stream-life.contract.ts';
import { subscriptionContract } from './subscription.contract.ts';

const NAME = 'a CQL database in memory';
const open = () => leaderAndFollower(memoryTables());

appendContract(NAME, open);
readContract(NAME, open);
subscriptionContract(NAME, open);
streamLifeContract(NAME, open, 20, false);
forgottenIdsContract(NAME, open);
removalWhileReadingContract(NAME, open);
