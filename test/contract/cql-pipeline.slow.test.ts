// Runs the contracts of the pipeline on two nodes over a CQL database in memory.
import { leaderAndFollower, livingStore } from '../support/cql/cql-subjects.ts';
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
streamLifeContract(NAME, () => livingStore(memoryTables(), 'hides'), 12);
streamLifeContract(`${NAME}, with reclaiming`, () => livingStore(memoryTables(), 'reclaims'), 4);
forgottenIdsContract(NAME, () => livingStore(memoryTables(), 'reclaims'));
removalWhileReadingContract(NAME, open);
