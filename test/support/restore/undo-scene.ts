/**
 * A store, its archive, and the two commands that undo removals in it.
 */
import { expect, vi } from 'vitest';
import { GraveyarClient, StreamNotFoundError } from '../../../src/client/index.ts';
import type { RecordedEvent } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { startLocal } from '../cluster/local-servers.ts';
import type { LocalServer } from '../cluster/local-servers.ts';
import { runInProcess } from '../processes/in-process.ts';

export const PASSWORD = 'correct horse';

/**
 * The store reclaims nothing, as if it had a continuous archive. It ends with the test. `flags` and
 * `target` replace the server's settings and its archive.
 */
export async function undoScene({ isSecured = false, flags = {}, target = '' } = {}) {
  let aheadMicros = 0;
  const clock = { ...systemClock, nowMicros: () => systemClock.nowMicros() + aheadMicros };
  const secured = (one: LocalServer) =>
    isSecured ? { authentication: 'true', adminPasswordFile: one.file('password', PASSWORD) } : {};
  const server = await startLocal({ reclaimRate: '0', ...flags }, secured, clock);
  await server.ready();
  const client = server.client(isSecured ? { credentials: { username: 'admin', password: PASSWORD } } : {});
  const archive = target || `${server.directory}/archive`;
  const run = (words: readonly string[], input = '', user = 'admin') => {
    const login = isSecured && { GRAVEYAR_USERNAME: user, GRAVEYAR_PASSWORD: PASSWORD };
    return runInProcess(words, [Buffer.from(input)], { GRAVEYAR_ADDRESS: server.address, ...login }, clock);
  };
  let since = 0;
  const extractWith = async (...words: string[]) => {
    expect(await run(['backup', 'create', '--to', archive])).toMatchObject({ code: 0 });
    return run(['backup', 'extract', '--from', archive, ...words]);
  };
  const extractSince = (position: number, ...words: string[]) =>
    extractWith('--removed-since-position', `${position}`, ...words);
  const extract = (...words: string[]) => extractSince(since, ...words);
  /** The position that the next event gets. */
  const end = async () => {
    const [newest] = await client.readAll({ direction: 'backwards', limit: 1, includeSystem: true }).toArray();
    return (newest?.position ?? 0) + 1;
  };
  const rebuild = (file: string, ...flags: string[]) => run(['import', '-', '--rebuild', ...flags], file);
  const eventsOf = (stream: string): Promise<RecordedEvent[]> =>
    Array.fromAsync(client.readStream(stream)).catch((error: unknown) => {
      if (error instanceof StreamNotFoundError) return [];
      throw error;
    });
  return {
    server,
    archive,
    client,
    run,
    extractWith,
    extractSince,
    extract,
    end,
    rebuild,
    eventsOf,
    wait: (seconds: number) => void (aheadMicros += seconds * 1e6),
    undo: async () => rebuild((await extract()).stdout),
    /** The removals from now on are mistakes. */
    mark: async () => (since = await end()),
    /** Appends an event for each letter. */
    append: (stream: string, letters: string) =>
      client.append(
        stream,
        Array.from(letters, (type) => ({ type, data: { secret: type } })),
      ),
    /** An erased event shows as a dash. */
    lettersOf: async (stream: string) => (await eventsOf(stream)).map((one) => (one.erased ? '-' : one.type)).join(''),
  };
}

/** Runs `work`, and calls `meddle` when its first batch has stored so many events. */
export async function meddling<T>(count: number, meddle: () => Promise<unknown>, work: () => Promise<T>): Promise<T> {
  const spy = vi.spyOn(GraveyarClient.prototype, 'transaction');
  spy.mockImplementation(async function (this: GraveyarClient, parts, options) {
    spy.mockRestore();
    let left = count;
    const first = parts.flatMap((part) => {
      const events = part.events.slice(0, left);
      left -= events.length;
      return events.length === 0 ? [] : [{ ...part, events }];
    });
    const results = count === 0 ? null : await this.transaction(first, options);
    await meddle();
    return results ?? this.transaction(parts, options);
  });
  return work().finally(() => spy.mockRestore());
}

/** Ends an import as the loss of its connection does. */
export function kill(): Promise<never> {
  return Promise.reject(Object.assign(new Error('killed'), { code: 'CLOSED' }));
}
