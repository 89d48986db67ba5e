// A move into three members, while a writer and two subscribers use the source. The target's leader
// and the import are killed on the way, and each store is down for a while.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { credentials } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import {
  ReadReq_Options_ReadDirection as Direction,
  StreamsClient,
} from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { ReadReq_Options as Options, ReadResp } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { SourceServer } from '../../support/kurrent/source-server.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { cleanEnvironment, graveyarArguments } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const WAIT = { timeout: 60_000 };
const START = { $case: 'start', start: {} } as const;

/** Follows `$all` or `$ce-order`, and resumes at its checkpoint wherever it is connected. */
class ReadModel {
  /** The events that it has got, as `revision@stream`. */
  readonly rows: string[] = [];
  readonly checkpoints: bigint[] = [];
  readonly #stream: string;

  constructor(stream: string) {
    this.#stream = stream;
  }

  connect(address: string): () => void {
    const client = new StreamsClient(address, credentials.createInsecure());
    const options = {
      streamOption: this.#start(),
      readDirection: Direction.Forwards,
      resolveLinks: false,
      countOption: { $case: 'subscription', subscription: {} },
      filterOption: { $case: 'noFilter', noFilter: {} },
      uuidOption: { content: { $case: 'string', string: {} } },
    } as Options;
    const call = client.read({ options });
    call
      .on('data', (answer: ReadResp) => this.#take(answer))
      .on('error', ({ message }: Error) => this.rows.push(message));
    return () => {
      call
        .removeAllListeners()
        .on('error', () => undefined)
        .cancel();
      client.close();
    };
  }

  #start(): Options['streamOption'] {
    const saved = this.checkpoints.at(-1);
    if (this.#stream === '$all') {
      const position = { commitPosition: saved ?? 0n, preparePosition: saved ?? 0n };
      return { $case: 'all', all: { allOption: saved === undefined ? START : { $case: 'position', position } } };
    }
    const revisionOption = saved === undefined ? START : ({ $case: 'revision', revision: saved } as const);
    return { $case: 'stream', stream: { streamIdentifier: { streamName: Buffer.from(this.#stream) }, revisionOption } };
  }

  #take({ content }: ReadResp): void {
    const event = content?.$case === 'event' ? content.event.event : undefined;
    if (event === undefined) return;
    const stream = String(event.streamIdentifier?.streamName);
    this.checkpoints.push(stream === this.#stream ? event.streamRevision : event.commitPosition);
    if (stream === this.#stream) this.rows.push(String(event.data));
    else if (!stream.startsWith('$')) this.rows.push(`${event.streamRevision}@${stream}`);
  }
}

it('subscribers go on exactly where they were', async () => {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path);
  onTestFinished(() => cluster.stop().then(directory.remove));
  const client = cluster.client();
  const source = new SourceServer();
  const [member, subscribed] = [await source.listen(), await source.listen()];
  const written: string[] = [];
  const write = (): void => {
    const { revision, stream } = source.appendLinked(`order-${written.length % 7}`);
    written.push(`${revision}@${stream}`);
  };
  while (written.length < 1500) write();
  source.setMetadata('order-1', '{"$maxCount":100000}');
  const writer = setInterval(write, 10);
  onTestFinished(() => clearInterval(writer));
  const models = [new ReadModel('$all'), new ReadModel('$ce-order')];
  const connections = models.map((model) => model.connect(`127.0.0.1:${subscribed.port}`));

  const args = ['import', '--from', member.url, '--address', cluster.nodes.map(({ address }) => address).join()];
  let status = '';
  const follow = (...flags: string[]): (() => Promise<unknown>) => {
    const child = spawn(process.execPath, graveyarArguments(...args, '--follow', ...flags), {
      env: cleanEnvironment(),
    });
    const exited = once(child, 'exit');
    child.stderr.on('data', (text) => (status += String(text)));
    onTestFinished(() => void child.kill('SIGKILL'));
    return () => (child.kill('SIGKILL'), exited);
  };
  const keepsUp = async (): Promise<void> => {
    const goal = (source.all.at(-1)?.commit ?? 0) + 1000;
    const reached = async (): Promise<boolean> => {
      const [last] = await client.readAll({ direction: 'backwards', limit: 1 }).toArray();
      return (last?.sourcePosition?.commit ?? 0) >= goal;
    };
    await expect.poll(async () => (await reached()) || status, WAIT).toBe(true);
  };
  const killLeader = async (): Promise<void> => {
    const leader = await cluster.leader();
    await leader.kill();
    await leader.start();
  };

  let kill = follow();
  await keepsUp();
  await killLeader();
  await keepsUp();
  await expect.poll(() => status, WAIT).toMatch(/lag [\d.]+ s/);
  await kill();
  kill = follow('--timeout', '5s');
  await keepsUp();
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await expect.poll(() => status, WAIT).toContain('cannot write to this store');
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await keepsUp();
  member.stop();
  await expect.poll(() => status, WAIT).toContain('cannot read from');
  await source.listen(member.port);
  for (const close of connections) close();
  await keepsUp();
  clearInterval(writer);
  await kill();
  write();
  const { stdout, stderr } = await runInProcess([...args, '--take-over']);
  expect(stdout, stderr).toContain('verified');

  await killLeader();
  await client.append('order-new', [{ type: 't' }]);
  const { address } = await cluster.leader();
  for (const model of models) {
    expect(model.rows.length).toBeGreaterThan(0);
    expect(model.rows.length).toBeLessThan(written.length);
    onTestFinished(model.connect(address));
    await expect.poll(() => model.rows, WAIT).toEqual([...written, '0@order-new']);
    expect(model.checkpoints).toEqual([...new Set(model.checkpoints)].sort((a, b) => Number(a - b)));
  }
}, 240_000);
