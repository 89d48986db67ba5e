/**
 * Opens a node over a CQL database, as the rest of its process sees any member of a cluster.
 */
import { randomInt } from 'node:crypto';
import { systemClock } from '../../../lib/clock.ts';
import { CheckedClock } from '../../../lib/checked-clock.ts';
import { silentLogger } from '../../../runtime/telemetry/logger.ts';
import type { CqlTables } from '../control-table.ts';
import { failWithDatabaseAdvice } from '../database-damage.ts';
import { INLINE_BYTES_MAX } from '../log/group-rows.ts';
import type { ReplicatedNode } from '../../ports/replicated-node.ts';
import { clockNoteIn } from './clock-note.ts';
import { CqlAdmin } from './cql-admin.ts';
import { openCqlStore } from './open-cql-store.ts';
import type { CqlStoreOptions } from './open-cql-store.ts';

/** Ids are random, so two nodes hardly ever have the same. */
const LARGEST_ID = 2 ** 48 - 2;

export interface CqlNodeOptions extends Omit<CqlStoreOptions, 'node'> {
  /** For people; need not be unique. */
  readonly name: string;
  /** `host:port` at which clients reach this node. */
  readonly clientAddress: string;
}

/** Rejects like {@link openCqlStore}. */
export async function openCqlNode(tables: CqlTables, options: CqlNodeOptions): Promise<ReplicatedNode> {
  const { name, clientAddress, logger = silentLogger } = options;
  const clock = new CheckedClock(options.clock ?? systemClock, logger);
  const id = randomInt(1, LARGEST_ID);
  const node = { id, name, endpoint: clientAddress };
  const { store, election } = await openCqlStore(tables, { ...options, node }).catch(failWithDatabaseAdvice);
  const never = new Promise<never>(() => undefined);
  return {
    store,
    clock,
    admin: new CqlAdmin({ store, election, clock, id }),
    clockNote: clockNoteIn(tables.state),
    // Beyond this size, each further page of a group costs a conditional write of its own.
    groupBytesMax: INLINE_BYTES_MAX,
    // A node has no data that it could discard, and belongs to no configuration.
    discarded: never,
    removed: never,
    // Closing the store lets another node lead at once.
    transferLeadership: () => Promise.resolve(),
    whyNoLeader: () =>
      election.isInContact
        ? 'the database answers, but no server has taken over yet; see the logs of all servers'
        : 'the database does not answer; check that a quorum of its nodes is up, and that this server reaches them',
    close: () => store.close(),
  };
}
