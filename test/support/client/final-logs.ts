/**
 * Reads the event log of every member after the last operation, and checks the data and tags of
 * each event.
 */
import { createWriteStream } from 'node:fs';
import { once } from 'node:events';
import { join } from 'node:path';
import { GraveyarClient } from '../../../src/client/index.ts';
import { isPlain } from '../../stress/simulation/whole/life/record.ts';
import type { LogEvent } from '../history/history.ts';
import { DATA_BYTES_MAX } from './sdk-clients.ts';
import { checkEvent } from './workload.ts';

const READ_MILLIS = 300_000;

/** A member to read, by its name. */
export interface ReadableMember {
  readonly name: string;
  readonly clientAddress: string;
}

/**
 * Limit on attempts. Abandoned appends stop taking effect when the deadlines of their calls have
 * passed.
 */
const MOST_TRIES = 20;

/**
 * Reads the log of each member separately, and writes `<member>.log.jsonl` into the directory. An
 * append whose client gave up may still take effect meanwhile. So this looks up the end of the
 * store before and after, and reads all logs again until it is the same.
 */
export async function readFinalLogs(
  members: readonly ReadableMember[],
  directory: string,
): Promise<Map<string, LogEvent[]>> {
  const logs = new Map<string, LogEvent[]>();
  let last = await lastPosition(members);
  for (let tries = 1; ; tries++) {
    for (const member of members) logs.set(member.name, last === null ? [] : await readLog(member, last));
    const now = await lastPosition(members);
    if (now === last) break;
    if (tries === MOST_TRIES)
      throw new Error(`the store still grows after the last operation: it is at position ${String(now)}`);
    last = now;
  }
  for (const [name, log] of logs) await save(log, join(directory, `${name}.log.jsonl`));
  return logs;
}

async function lastPosition(members: readonly ReadableMember[]): Promise<number | null> {
  const client = new GraveyarClient(members.map(({ clientAddress }) => clientAddress));
  try {
    const [last] = await client.readAll({ direction: 'backwards', limit: 1, deadlineMillis: 30_000 }).toArray();
    return last?.position ?? null;
  } finally {
    client.close();
  }
}

async function readLog(member: ReadableMember, last: number): Promise<LogEvent[]> {
  const client = new GraveyarClient(member.clientAddress, { discover: false });
  const log: LogEvent[] = [];
  try {
    const options = { consistency: { atLeastPosition: last }, deadlineMillis: READ_MILLIS };
    for await (const batch of client.readAll(options).batches()) {
      for (const event of batch.filter(({ streamId }) => isPlain(streamId))) {
        checkEvent(event, DATA_BYTES_MAX);
        const { position, streamId, revision, id, createdAt, tags } = event;
        log.push({ position, stream: streamId, revision, id, createdAt, tags });
      }
    }
  } finally {
    client.close();
  }
  return log;
}

async function save(log: readonly LogEvent[], path: string): Promise<void> {
  const file = createWriteStream(path);
  for (const event of log) {
    if (!file.write(`${JSON.stringify(event)}\n`)) await once(file, 'drain');
  }
  file.end();
  await once(file, 'finish');
}
