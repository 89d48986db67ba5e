/**
 * Two webhooks on a real cluster, one with batches, whose receiver is killed again and again.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../eventually.ts';
import { freePorts } from '../processes/free-ports.ts';
import { SECRET } from './verify.ts';

const BATCHES = { singly: 1, batches: 10 };

/** Returns the flags that let a server push to loopback. Its key is put into the directory. */
export function webhookFlags(directory: string): string[] {
  writeFileSync(`${directory}/webhook.key`, 'k'.repeat(32));
  return ['--webhook-allow', '127.0.0.1', '--webhook-key-file', `${directory}/webhook.key`];
}

/** Starts `receiver-main.ts`, which ends with this process at the latest. */
export async function startReceiverProcess(port: number, mode: string): Promise<ChildProcess> {
  const child = fork(new URL('receiver-main.ts', import.meta.url), [String(port), mode], { execArgv: [] });
  await once(child, 'message', { signal: AbortSignal.timeout(120_000) });
  return child;
}

export class WebhookLife {
  readonly violations: string[] = [];
  readonly counts = { pushed: 0, pushedAgain: 0, receiverKills: 0 };
  readonly #client: GraveyarClient;
  readonly #file: string;
  #port = 0;
  #receiver: ChildProcess | null = null;

  constructor(client: GraveyarClient, directory: string) {
    this.#client = client;
    this.#file = `${directory}/received`;
  }

  /** Without retries, a single outage that counted as an attempt would park an event. */
  async start(): Promise<void> {
    [this.#port = 0] = await freePorts(1);
    this.#receiver = await startReceiverProcess(this.#port, this.#file);
    const settings = { retriesMax: 0, firstRetryMillis: 10, longestRetryMillis: 200 };
    for (const [name, batchMax] of Object.entries(BATCHES)) {
      const webhook = { url: `http://127.0.0.1:${this.#port}/${name}`, secret: SECRET, batchMax };
      await this.#client.groups.create(name, { settings, webhook });
    }
  }

  /** Kills the receiver, and starts it again. */
  async disturb(): Promise<void> {
    await this.stop();
    this.counts.receiverKills += 1;
    this.#receiver = await startReceiverProcess(this.#port, this.#file);
  }

  async stop(): Promise<void> {
    const receiver = this.#receiver;
    this.#receiver = null;
    if (receiver?.kill('SIGKILL') === true) await once(receiver, 'exit');
    else if (receiver !== null) this.violations.push('the receiver could not verify a request');
  }

  /** Waits until all events are pushed, and compares what has arrived with the store. */
  async finish(millis: number): Promise<void> {
    for (const name of Object.keys(BATCHES)) {
      await eventually(`webhook ${name}`, async () => (await this.#client.groups.get(name)).lagEvents === 0, millis);
      const { parked } = await this.#client.groups.get(name);
      if (parked > 0) this.violations.push(`${name} has parked ${parked} events`);
    }
    const arrived = new Map<string, string[]>();
    // A receiver that was killed may have left half a line.
    for (const [, stream = '', digits, id = ''] of readFileSync(this.#file, 'latin1').matchAll(
      /^(\S+) (\d+) (\S+);/gm,
    )) {
      const ids = arrived.get(stream) ?? [];
      const revision = Number(digits);
      arrived.set(stream, ids);
      this.counts[revision < ids.length ? 'pushedAgain' : 'pushed'] += 1;
      if (revision > ids.length) this.violations.push(`${stream}: ${revision} arrived before ${ids.length}`);
      if ((ids[revision] ??= id) !== id) this.violations.push(`${stream}: ${revision} has two ids`);
    }
    for await (const { streamId, lastRevision } of this.#client.listStreams({ prefix: 'order-' })) {
      for (const name of Object.keys(BATCHES)) {
        const count = arrived.get(`/${name}/streams/${streamId}`)?.length ?? 0;
        if (count !== lastRevision + 1) this.violations.push(`${name} has pushed only ${count} events of ${streamId}`);
      }
    }
  }
}
