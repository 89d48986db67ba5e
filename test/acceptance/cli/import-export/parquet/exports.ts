/**
 * Runs Parquet exports, and reads their folders and stores in one comparable form.
 */
import { hash } from 'node:crypto';
import { globSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { eventOf } from '../../../../../src/tools/import-export/parquet/columns.ts';
import { readRows } from '../../../../../src/tools/import-export/parquet/parquet-file.ts';
import type { GraveyarClient, ReadAllOptions } from '../../../../../src/client/index.ts';
import type { RecordedEvent } from '../../../../../src/domain/event.ts';
import { runInProcess } from '../../../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

export const WHY = { reason: 'a test' };

export async function newFolder(): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  return path;
}

/** Resolves with the messages of an export, which must end with `code`. */
export async function exported(folder: string, flags: readonly string[], code = 0, environment = {}): Promise<string> {
  const result = await runInProcess(['export', folder, '--format', 'parquet', ...flags], [], environment);
  expect(result.code, result.stderr).toBe(code);
  return result.stderr;
}

export const filesIn = (folder: string): string[] => globSync(`${folder}/*.parquet`).sort();

function comparable(event: RecordedEvent): unknown[] {
  const { position, streamId, revision, id, type, createdAt, tags, contentType, erased } = event;
  const payloads = [event.data, event.metadata].map((bytes) => hash('sha1', bytes));
  return [position, streamId, revision, id, type, createdAt, tags, contentType, erased, ...payloads];
}

export async function rowsIn(folder: string): Promise<unknown[][]> {
  const groups = await Promise.all(filesIn(folder).map((path) => Array.fromAsync(readRows(path))));
  return groups.flat(2).map(eventOf).map(comparable);
}

export function rowsOf(client: GraveyarClient, options: ReadAllOptions = {}): Promise<unknown[][]> {
  return Array.fromAsync(client.readAll(options), comparable);
}
