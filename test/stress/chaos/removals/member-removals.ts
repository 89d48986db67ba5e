/**
 * Erasures and deletions during a chaos run on members with data directories. In the end, each
 * member must return exactly the remaining content, and no file may have erased content.
 *
 * Files are searched only in the end, because a fault that sets a disk back brings erased content
 * with it, which stays until the member is healed.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { withBundles } from '../../../support/expand-bundles.ts';
import type { Member } from '../member.ts';
import { runMortalLoad, secretsIn } from './mortal-load.ts';
import type { Secrets } from './mortal-load.ts';

/** An erasure may wait for half a minute. With this many streams, others go on meanwhile. */
const STREAMS = 40;
const READ_MILLIS = 300_000;

export class MemberRemovals {
  readonly #members: readonly Member[];
  #secrets: Secrets = { erased: [], removed: [], kept: [] };

  constructor(members: readonly Member[]) {
    this.#members = members;
  }

  /** How many events were erased, removed, and neither. */
  get counts(): Readonly<Record<keyof Secrets, number>> {
    const { erased, removed, kept } = this.#secrets;
    return { erased: erased.length, removed: removed.length, kept: kept.length };
  }

  /** Works until the signal is aborted and the last erasure is done. Rejects with a violation. */
  async run(seed: number, signal: AbortSignal): Promise<void> {
    const addresses = this.#members.map(({ clientAddress }) => clientAddress);
    const stored = (): Promise<string[]> => Promise.resolve([]);
    this.#secrets = await runMortalLoad({ addresses, seed, streams: STREAMS, signal, stored });
  }

  /** Returns what is wrong with the events of each member. All must serve. */
  async judgeReads(): Promise<string[]> {
    const kept = new Set(this.#secrets.kept);
    const found: string[] = [];
    for (const { name, clientAddress } of this.#members) {
      const returned = await secretsAt(clientAddress);
      const extra = [...returned].filter((secret) => !kept.has(secret));
      const missing = [...kept].filter((secret) => !returned.has(secret));
      found.push(...violation(`${name} returns what was removed or erased`, extra));
      found.push(...violation(`${name} lacks what was not removed`, missing));
    }
    return found;
  }

  /** Returns what is wrong with the files of each member. None may run. */
  judgeFiles(): string[] {
    const erased = new Set(this.#secrets.erased);
    return this.#members.flatMap(({ name, options }) => {
      const found: string[] = [];
      const unseen = new Set(this.#secrets.kept);
      for (const entry of readdirSync(options.dataDirectory, { recursive: true, withFileTypes: true })) {
        if (!entry.isFile()) continue;
        const path = join(entry.parentPath, entry.name);
        const stored = secretsIn(withBundles(path, readFileSync(path)));
        const left = [...stored].filter((secret) => erased.has(secret));
        found.push(...violation(`${path} has what was erased`, left));
        for (const secret of stored) unseen.delete(secret);
      }
      // A search that misses the remaining content would miss the erased content too.
      return [...found, ...violation(`the search of the files of ${name} misses what was kept`, [...unseen])];
    });
  }
}

async function secretsAt(address: string): Promise<Set<string>> {
  using client = new GraveyarClient(address, { discover: false });
  const secrets = new Set<string>();
  for await (const { data } of client.readAll({ deadlineMillis: READ_MILLIS })) {
    for (const secret of secretsIn(data)) secrets.add(secret);
  }
  return secrets;
}

function violation(what: string, secrets: readonly string[]): string[] {
  return secrets.length === 0 ? [] : [`removals: ${what}: ${secrets.length} events, such as ${secrets[0]}`];
}
