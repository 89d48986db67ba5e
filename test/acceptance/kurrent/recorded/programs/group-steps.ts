/** The steps of the recorded programs that manage and consume persistent subscriptions. */
import { defined } from '../../../../../src/lib/assert.ts';
import { PersistentSubscriptionsService as Groups } from '../../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type { ReadResp } from '../../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { eventually } from '../../../../support/eventually.ts';
import { bytes, idOf, jsonText, source, target } from '../../../../support/kurrent/json-client.ts';
import type { Method } from '../../../../support/kurrent/json-client.ts';
import { filterOption, pick } from './notation.ts';
import type { Resolved, Selection } from './notation.ts';
import type { Operations, ProgramRun } from './program-run.ts';

type Definition = Selection & { readonly settings?: object };
type Ids = 'all' | readonly number[];

interface Join {
  /** The name of the listener. Only the default one acknowledges events. */
  readonly as?: string;
  readonly buffer?: number;
  /** Whether the answers show links. */
  readonly via?: boolean;
}

export const GROUP_SETTINGS = {
  maxRetryCount: 10,
  minCheckpointCount: 1,
  maxCheckpointCount: 1,
  liveBufferSize: 500,
  readBatchSize: 20,
  historyBufferSize: 500,
  messageTimeoutMs: 120_000,
  checkpointAfterMs: 100,
  namedConsumerStrategy: 'RoundRobin',
};

export function groupSteps(run: ProgramRun): Operations {
  const { client, notation } = run;
  const groupName = `${notation.prefix}g`;
  /** The events that the default listener has received. */
  let held: Resolved[] = [];

  async function change(method: Method<unknown>, stream: string, options: object = {}): Promise<void> {
    await client.one(method, { ...target(stream), groupName, ...options });
  }

  const definition = (stream: string, { from = 'start', settings }: Definition, filter: object = {}): object => ({
    ...source(stream, { ...notation.start(from), ...filter }),
    settings: { ...GROUP_SETTINGS, ...settings },
  });

  /** As in the SDKs, the id of the link counts if there is one. */
  function idsOf(ids: Ids): object[] {
    if (ids === 'all') return held.splice(0).map(({ link, event }) => ({ string: idOf(link ?? event) }));
    return ids.map((id) => {
      const link = held.findLast(({ event }) => idOf(event) === notation.uuid(id))?.link;
      return { string: link === undefined ? notation.uuid(id) : idOf(link) };
    });
  }

  return {
    createGroup: (stream: string, step: Definition) =>
      change(Groups.create, stream, definition(stream, step, stream === '$all' ? filterOption(step) : {})),
    updateGroup: (stream: string, step: Definition) => change(Groups.update, stream, definition(stream, step)),
    deleteGroup: (stream: string) => change(Groups.delete, stream),
    replay: (stream: string, { stopAt }: { stopAt?: number }) =>
      change(Groups.replayParked, stream, stopAt === undefined ? { noLimit: {} } : { stopAt }),
    async list(stream: string) {
      const listForStream = { stream: { streamName: bytes(stream) } };
      const { subscriptions } = await client.one(Groups.list, { listForStream });
      return subscriptions.map((info) => info.groupName).sort();
    },
    async info(stream: string, { fields }: { fields: string[] }): Promise<unknown> {
      const answer = await client.one(Groups.getInfo, { ...target(stream), groupName });
      const info = defined(answer.subscriptionInfo, 'the information on the group');
      const connections = info.connections.map((one) => pick(one, ['availableSlots', 'inFlightMessages']));
      const text = jsonText(pick({ ...info, connections }, fields));
      return JSON.parse(text.replace(/C:([1-9]\d*)\/P:\d+/g, (_, commit: string) => notation.label(BigInt(commit))));
    },
    async join(stream: string, { as, buffer = 10, via }: Join) {
      const received: Resolved[] = [];
      if (as === undefined) held = received;
      const show = ({ content }: ReadResp): unknown[] => {
        if (content?.$case !== 'event') return [content?.$case];
        received.push(content.event);
        if (!notation.isVisible(stream, content.event)) return [];
        const { event, link, count } = content.event;
        const retries = count?.$case === 'retryCount' ? count.retryCount : undefined;
        return [`${notation.line({ event, link: via ? link : undefined })} retry ${retries}`];
      };
      const options = { ...target(stream), groupName, bufferSize: buffer, uuidOption: { string: {} } };
      const { inbox } = run.listen(client.open(Groups.read, { options }), show, as);
      await eventually('the first answer to a consumer', () => inbox.length > 0);
      return inbox.shift();
    },
    ack(ids: Ids) {
      run.listener().call.write({ ack: { ids: idsOf(ids) } });
    },
    nack(ids: Ids, { action }: { action: string }) {
      run.listener().call.write({ nack: { ids: idsOf(ids), action, reason: 'unfit' } });
    },
  };
}
