/**
 * Opens the node that a server runs over a CQL database.
 */
import type { RemovalSettings } from '../storage/cql/removal/remover.ts';
import { openCqlNode } from '../storage/cql/server/open-cql-node.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import { clientAddressOf } from '../runtime/config/advertised.ts';
import type { Settings } from '../runtime/config/settings.ts';
import { agreeOnConsistency } from '../storage/cql/driver/agreed-consistency.ts';
import { checkDatabase } from '../storage/cql/driver/check-database.ts';
import { databaseMailbox } from '../storage/cql/driver/database-mailbox.ts';
import { databaseTables } from '../storage/cql/driver/database-tables.ts';
import { followReplication, recordFirstReplication } from '../storage/cql/driver/replication.ts';
import { UnfitDatabase } from '../storage/cql/driver/unfit-database.ts';
import { askWithin } from '../storage/cql/until-answered.ts';
import { awaitNewStoreCheck } from './check-new-store.ts';
import type { NewStoreContext } from './check-new-store.ts';
import { asCommandFailure, connectDatabase } from './connect-database.ts';
import { randomFraction } from '../lib/random.ts';
import { keepRepeating } from '../runtime/telemetry/keep-trying.ts';
import type { MemoryPlan } from './resources/memory-plan.ts';

/** The name of the store in its keyspace. */
export const STORE = 'main';
/**
 * A silent leader is replaced after this many election timeouts. A database takes longer to answer
 * than a member does, and pauses to collect garbage.
 */
const LEASE_TIMEOUTS = 4;
/** The deadline for the startup checks, as a multiple of the database timeout. */
const CHECK_TIMEOUTS = 6;
/** For this long after a change of the replication, a server may still trust a majority. */
const REPLICATION_MILLIS = 500;

/** The process-wide parts that a node uses. */
interface NodeContext extends NewStoreContext {
  readonly memory: MemoryPlan;
}

/** Rejects with a CommandFailure if the database cannot be reached, or is not fit for a store. */
export async function openCqlMember(
  settings: Settings,
  removal: RemovalSettings,
  context: NodeContext,
): Promise<ReplicatedNode> {
  const { clock, logger, memory } = context;
  // The driver keeps trying for four timeouts, even if a setting is wrong.
  logger.info('connecting to the database', { contactPoints: settings.cqlContactPoints });
  const session = await connectDatabase(settings);
  try {
    // One failing database node must not prevent startup.
    const ask = askWithin(
      { clock, random: randomFraction },
      new AbortController().signal,
      CHECK_TIMEOUTS * settings.cqlTimeout,
    );
    const { schema, warnings } = await ask(() => checkDatabase(session, settings));
    for (const warning of warnings) logger.warn(warning);
    await ask(() => recordFirstReplication(session));
    await ask(() => followReplication(session));
    await ask(() => agreeOnConsistency(session));
    const tables = databaseTables(session, STORE, schema);
    // This copies the record to new replicas, which would otherwise let the store be created again.
    const isNew = async (): Promise<boolean> => (await ask(() => tables.control.read())) === null;
    if (await isNew()) {
      await awaitNewStoreCheck(settings, context).catch(async (error: unknown) => {
        // The archive may be that of a server which has created the store meanwhile.
        if (await isNew()) throw error;
      });
    }
    const closed = new AbortController();
    const node = await openCqlNode(tables, {
      name: settings.name,
      clientAddress: clientAddressOf(settings),
      clock,
      logger,
      idFilterBytes: memory.idFilters,
      leaseMillis: LEASE_TIMEOUTS * settings.electionTimeout,
      answerMillis: 2 * settings.cqlTimeout,
      removal,
      disconnect: () => {
        closed.abort();
        return session.close();
      },
    });
    const own = session.withOwnQueues();
    const task = "confirm the keyspace's replication";
    void keepRepeating({ task, clock, logger, signal: closed.signal, pauseMillis: REPLICATION_MILLIS }, async () => {
      const advice = await followReplication(own);
      if (advice !== null) throw new UnfitDatabase(advice);
    });
    // The lineage keeps the entries of a former store out of the store that replaces it.
    const partition = `${STORE}/audit/${node.admin.status().lineage}`;
    return { ...node, auditMailbox: databaseMailbox(session, partition, settings.auditRetention) };
  } catch (error) {
    await session.close();
    throw asCommandFailure(error);
  }
}
