/**
 * Three servers over a ring of Cassandra nodes, as the store of a chaos run.
 */
import { GraveyarClient, WrongExpectedVersionError } from '../../../../src/client/index.ts';
import { EXIT } from '../../../../src/runtime/exit/exit-code.ts';
import type { CassandraRing } from '../../../support/cql/cassandra-ring.ts';
import { eventually } from '../../../support/eventually.ts';
import type { Member } from '../member.ts';
import { LoopbackNetwork } from '../network/loopback.ts';
import { StoreUnderTest } from '../store-under-test.ts';

const SERVERS = 3;
/** Three database nodes compete with the servers for the processor, so waits are longer. */
const PATIENCE = 3;

export class ServersUnderTest extends StoreUnderTest {
  readonly #ring: CassandraRing;

  constructor(directory: string, ring: CassandraRing, flags: readonly string[]) {
    const network = new LoopbackNetwork(SERVERS);
    super({ directory, network, nodes: SERVERS, smallDiskBytes: 0, flags, sharesDatabase: true });
    this.#ring = ring;
    // A server refuses to start while its database does not answer.
    for (const member of this.members) member.mayFailStartWith = EXIT.unavailable;
  }

  override async heal(): Promise<void> {
    for (const proxy of this.#ring.proxies) proxy.fate = null;
    for (const node of this.#ring.nodes) node.resume();
    await Promise.all(this.#ring.nodes.map((node) => node.start()));
    await super.heal();
  }

  /** Resolves when every server answers a linearizable read, and has an append decided. */
  override async waitUntilServing(millis: number): Promise<void> {
    await Promise.all(
      this.members.map((member) => eventually(`${member.name} to serve`, () => serves(member), PATIENCE * millis)),
    );
  }
}

/** Reads need no leader here. The append is rejected, so the history need not know it. */
async function serves(member: Member): Promise<boolean> {
  member.start();
  const client = new GraveyarClient(member.clientAddress, { deadlineMillis: 5_000, discover: false });
  try {
    await client.readAll({ direction: 'backwards', limit: 1, deadlineMillis: 5_000 }).toArray();
    await client.append('never', [{ type: 'probed', data: {} }], { expectedVersion: 7 });
    return false;
  } catch (error) {
    return error instanceof WrongExpectedVersionError;
  } finally {
    client.close();
  }
}
