/**
 * A stand-in for KurrentDB and a new store, with `graveyar import --from` between them.
 */
import { expect } from 'vitest';
import type { StoreImportResult } from '../../../src/tools/import-export/from-store/import-store.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { runInProcess } from '../processes/in-process.ts';
import { compatibleService } from './compatible-service.ts';
import { SourceServer } from './source-server.ts';

/** Starts both stores, unless a target is given. `move` expects success. */
export async function moving(given?: { readonly address: string; client(): GraveyarClient }) {
  const source = new SourceServer();
  const [member, target] = [await source.listen(), given ?? (await compatibleService())];
  const client = target.client();
  const runFrom = (url: string, flags: readonly string[] = [], signal?: AbortSignal) =>
    runInProcess(['import', '--from', url, '--address', target.address, ...flags], [], {}, systemClock, signal);
  const run = (...flags: string[]) => runFrom(member.url, flags);
  const move = async (...flags: string[]): Promise<StoreImportResult> => {
    const { code, stdout, stderr } = await run('--json', ...flags);
    expect(code, stderr + stdout).toBe(0);
    return JSON.parse(stdout) as StoreImportResult;
  };
  /** The revisions that a read here returns, or the code of its error. */
  const revisions = (stream: string): Promise<number[] | string> =>
    Array.fromAsync(client.readStream(stream), ({ revision }) => revision).catch(
      (error: unknown) => (error as { code: string }).code,
    );
  return { source, member, target, client, run, runFrom, move, revisions };
}
