/**
 * Messages from any server to the leader. Servers have no port for each other, so the messages wait
 * in the database. They lie in the table `nodes`, because servers may not create a table.
 *
 * Each process owns a few rows, and reuses the first free one. So the backlog is bounded, and reads
 * meet few tombstones. A message's number is the stamp of its write and of its deletion, so neither
 * a late write nor a deposed leader can remove a newer message.
 */
import { randomInt } from 'node:crypto';
import type { Mailbox } from '../../ports/replicated-node.ts';
import { numberIn, textIn } from './columns.ts';
import type { CqlConnection, Row } from './cql-connection.ts';
import { readNodes } from './read-range.ts';

/** The number of messages of one process that can wait for the leader. */
export const WAITING_MAX = 64;
/** Senders are numbered at random below this, which keeps the ids of their rows safe integers. */
const SENDERS = 2 ** 46;
/** Cassandra refuses rows that would expire after January 2038. */
const KEEP_SECONDS_MAX = 30 * 24 * 3600;

const GET = 'SELECT name, beat FROM nodes WHERE store = ? AND id = ?';
const PUT = 'INSERT INTO nodes (store, id, name, beat) VALUES (?, ?, ?, ?) USING TTL ? AND TIMESTAMP ?';
const DELETE = 'DELETE FROM nodes USING TIMESTAMP ? WHERE store = ? AND id = ?';

/**
 * Returns the mailbox in this partition. Messages that nobody collects expire after `keepMillis`,
 * and after 30 days at the latest. Its calls also reject like those of the session.
 */
export function databaseMailbox(session: CqlConnection, partition: string, keepMillis: number): Mailbox {
  const seconds = Math.min(Math.ceil(keepMillis / 1000), KEEP_SECONDS_MAX);
  const first = randomInt(SENDERS) * WAITING_MAX;
  const end = first + WAITING_MAX;
  let posted = 0n;

  async function collectFromSender(listed: readonly Row[], receive: (text: string) => Promise<void>): Promise<void> {
    for (const { id, beat } of listed.toSorted((a, b) => numberIn(a, 'beat') - numberIn(b, 'beat'))) {
      const [row] = await session.read(GET, [partition, id]);
      // A former leader may have collected the message meanwhile.
      if (row === undefined || row['beat'] !== beat) continue;
      await receive(textIn(row, 'name'));
      await session.write([{ query: DELETE, params: [beat, partition, id] }]);
    }
  }

  return {
    async post(text) {
      const number = ++posted;
      const waiting = await readNodes(session, partition, 'id', BigInt(first), BigInt(end));
      const taken = new Set(waiting.map((row) => numberIn(row, 'id')));
      let id = first;
      while (taken.has(id)) id += 1;
      if (id === end) {
        throw new Error(
          `the leader has not collected the last ${WAITING_MAX} messages of this server: it may be overloaded, or have other settings`,
        );
      }
      await session.write([{ query: PUT, params: [partition, BigInt(id), text, number, seconds, number] }]);
    },

    async collect(receive) {
      const listed = await readNodes(session, partition, 'id, beat');
      const bySender = Map.groupBy(listed, (row) => Math.floor(numberIn(row, 'id') / WAITING_MAX));
      await Promise.all(Array.from(bySender.values(), (rows) => collectFromSender(rows, receive)));
    },
  };
}
