/**
 * Data directories as a power loss leaves them while RocksDB flushes. It then has two write-ahead
 * logs, and any part of each may be lost.
 */
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GraveyarClient } from '../../../src/client/index.ts';
import { nth } from '../nth.ts';
import { startServerProcess } from '../processes/server-process.ts';
import type { ServerProcessOptions } from '../processes/server-process.ts';

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
export const SMALL_FILES = ['--segment-size', '1MiB'];

/** The paths of the write-ahead logs in a data directory, oldest first. */
export function logsIn(dataDirectory: string): string[] {
  const state = join(dataDirectory, 'state');
  const names = readdirSync(state).filter((name) => name.endsWith('.log'));
  return names.sort().map((name) => join(state, name));
}

/** Runs a server until `work` ends, and kills it. */
export async function untilKilled<T>(
  options: ServerProcessOptions,
  work: (client: GraveyarClient, address: string) => Promise<T>,
): Promise<T> {
  const server = await startServerProcess({ flags: SMALL_FILES, ...options });
  using client = new GraveyarClient(server.address);
  try {
    return await work(client, server.address);
  } finally {
    server.kill('SIGKILL');
    await server.exited;
  }
}

/** Appends enough to fill some blocks of a write-ahead log, and waits until it is applied. */
export async function fillBlocks(client: GraveyarClient): Promise<void> {
  for (let n = 0; n < 30; n += 1) await client.append(`order-${n % 3}`, [{ type: 'noted', data: 'x'.repeat(4000) }]);
  await client.readStream('order-0').toArray();
}

/**
 * Leaves the writes of `older` and `newer` in a log each. The second start flushes the older log,
 * and that flush is undone. Resolves with the result of `newer`.
 */
export async function leaveTwoLogs<T>(
  options: ServerProcessOptions,
  older: (client: GraveyarClient) => Promise<unknown>,
  newer: (client: GraveyarClient) => Promise<T>,
): Promise<T> {
  const state = join(options.dataDirectory, 'state');
  const before = `${options.dataDirectory}.before`;
  await untilKilled(options, older);
  cpSync(state, before, { recursive: true });
  const result = await untilKilled(options, newer);
  for (const log of logsIn(options.dataDirectory)) renameSync(log, log.replace(state, before));
  rmSync(state, { recursive: true });
  renameSync(before, state);
  return result;
}

/** The offsets and types of the fragments in a write-ahead log or a manifest. */
export function fragmentsOf(bytes: Buffer): { at: number; type: number }[] {
  const fragments = [];
  for (let at = 0; at + HEADER_BYTES <= bytes.length;) {
    fragments.push({ at, type: bytes.readUInt8(at + 6) });
    at += HEADER_BYTES + bytes.readUInt16LE(at + 4);
    if (BLOCK_BYTES - (at % BLOCK_BYTES) < HEADER_BYTES) at = Math.ceil(at / BLOCK_BYTES) * BLOCK_BYTES;
  }
  return fragments;
}

function change(log: string, edit: (bytes: Buffer, fourthRecord: number) => unknown): void {
  const bytes = readFileSync(log);
  edit(bytes, fourthRecordOf(log));
  writeFileSync(log, bytes);
}

function fourthRecordOf(log: string): number {
  const whole = fragmentsOf(readFileSync(log)).filter(({ type }) => type === 1);
  return nth(whole, 3).at;
}

/** What can happen to the older log, which must have several blocks. */
export const LOSSES = {
  'is empty': (log) => truncateSync(log, 0),
  'is missing': (log) => rmSync(log),
  'ends between two records': (log) => truncateSync(log, fourthRecordOf(log)),
  'ends inside a record': (log) => truncateSync(log, fourthRecordOf(log) + 20),
  'ends in zeros': (log) => change(log, (bytes, at) => bytes.fill(0, at)),
  'has zeros up to a later block': (log) => change(log, (bytes, at) => bytes.fill(0, at, 2 * BLOCK_BYTES)),
  'has lost a sector inside a record': (log) => change(log, (bytes, at) => bytes.fill(0, at + 30, at + 542)),
  'has a header on which RocksDB would hang': (log) => change(log, (bytes, at) => bytes.writeUInt8(11, at + 6)),
} satisfies Record<string, (log: string) => void>;

/** A hash of each file of the log and the state, except for RocksDB's diagnostic log. */
export function hashesOf(dataDirectory: string): Record<string, string> {
  const names = readdirSync(dataDirectory, { recursive: true, encoding: 'utf8' });
  const stored = names.filter((name) => /^(log|state)\/(?!LOG)/.test(name));
  const hash = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(dataDirectory, name)))
      .digest('hex');
  return Object.fromEntries(stored.map((name) => [name, hash(name)]));
}
