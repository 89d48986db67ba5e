/** The steps of the recorded programs that write, read and follow streams. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { status } from '@grpc/grpc-js';
import { WrongExpectedVersion } from '../../../../../src/wire/gen/bigint/kurrent/v1/shared.ts';
import { StreamsService as Streams } from '../../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type {
  AppendResp_Success as Success,
  BatchAppendResp,
  DeleteResp,
  ReadResp,
} from '../../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { eventually } from '../../../../support/eventually.ts';
import { source, target } from '../../../../support/kurrent/json-client.ts';
import type { Method } from '../../../../support/kurrent/json-client.ts';
import { failure, filterOption } from './notation.ts';
import type { Selection, StepEvent } from './notation.ts';
import type { Operations, ProgramRun } from './program-run.ts';

interface Write {
  /** `any`, `none`, `exists` or a revision. */
  readonly expect?: string | number;
  readonly events: readonly StepEvent[];
  /** Whether the answer to a refused batch has its code. */
  readonly code?: boolean;
}

interface Read extends Selection {
  readonly back?: boolean;
  readonly count?: number;
  /** Whether links are resolved. */
  readonly links?: boolean;
  /** Whether the read asks for the first and the last revision. */
  readonly edges?: boolean;
}

const EXPECTATIONS: Readonly<Record<string, object>> = {
  any: { any: {} },
  none: { noStream: {} },
  exists: { streamExists: {} },
};

function writeOptions(stream: string, { expect = 'any' }: Write, field = 'revision'): object {
  return { ...target(stream), ...(EXPECTATIONS[expect] ?? { [field]: expect }) };
}

/** Returns the number that a `oneof` holds, or else the name of its case. */
function chosen(option?: { readonly $case: string }): string | undefined {
  const value: unknown = option && Reflect.get(option, option.$case);
  return typeof value === 'bigint' ? String(value) : option?.$case;
}

export function writeSteps({ client, notation }: ProgramRun): Operations {
  const succeeded = ({ currentRevisionOption, positionOption }: Success): object => ({
    revision: chosen(currentRevisionOption),
    position: notation.note(positionOption),
  });

  async function append(stream: string, step: Write): Promise<object> {
    const events = step.events.map((event) => ({ proposedMessage: notation.proposed(event) }));
    const { result } = await client.one(Streams.append, writeOptions(stream, step), ...events);
    if (result?.$case === 'success') return succeeded(result.success);
    const wrong = result?.wrongExpectedVersion;
    return { wrong: chosen(wrong?.expectedRevisionOption), current: chosen(wrong?.currentRevisionOption) };
  }

  async function batch(stream: string, step: Write): Promise<object> {
    const call = client.open(Streams.batchAppend, {
      correlationId: { string: randomUUID() },
      options: writeOptions(stream, step, 'streamPosition'),
      proposedMessages: step.events.map((event) => notation.proposed(event)),
      isFinal: true,
    });
    const [{ result }] = (await once(call, 'data')) as [BatchAppendResp];
    // How the call ends after its answer was not recorded.
    call.on('error', () => undefined).end();
    if (result?.$case === 'success') return succeeded(result.success);
    const error = step.code && result && status[result.error.code];
    const detail = result?.error.details[0];
    if (!detail?.typeUrl.endsWith('WrongExpectedVersion')) return { error, detail: detail?.typeUrl.split('/').pop() };
    const { expectedStreamPositionOption, currentStreamRevisionOption } = WrongExpectedVersion.decode(detail.value);
    return { error, wrong: chosen(expectedStreamPositionOption), current: chosen(currentStreamRevisionOption) };
  }

  async function remove(method: Method<DeleteResp>, stream: string, step: Write): Promise<object> {
    const { positionOption } = await client.one(method, writeOptions(stream, step));
    return { position: notation.note(positionOption) };
  }

  return {
    append,
    batch,
    metadata: (stream: string, step: Write & { id?: number; set: unknown }) =>
      append(`$$${stream}`, { ...step, events: [{ id: step.id, type: '$metadata', data: step.set }] }),
    delete: (stream: string, step: Write) => remove(Streams.delete, stream, step),
    tombstone: (stream: string, step: Write) => remove(Streams.tombstone, stream, step),
    /** Waits until `$ce-` and `$et-` have all earlier events. KurrentDB writes its links later. */
    async settle() {
      const marker = `m${notation.prefix.slice(1)}${notation.step}`;
      await append(`${marker}-1`, { events: [{ id: 999, type: marker, data: {} }] });
      for (const view of [`$ce-${marker}`, `$et-${marker}`]) {
        await eventually(`a link in ${view}`, async () => (await client.read(view)).length > 0);
      }
    },
  };
}

export function readSteps(run: ProgramRun): Operations {
  const { client, notation } = run;
  const request = (stream: string, step: Read, extent: object): object => ({
    options: {
      ...source(stream, notation.start(step.from ?? (step.back ? 'end' : 'start'))),
      ...filterOption(step),
      ...extent,
      readDirection: step.back ? 'Backwards' : 'Forwards',
      resolveLinks: step.links,
      uuidOption: { string: {} },
      controlOption: { compatibility: step.edges ? 1 : 0 },
    },
  });

  function shown(stream: string, { show }: Read, { content }: ReadResp): unknown[] {
    switch (content?.$case) {
      case 'checkpoint':
        return [];
      case 'event':
        return notation.isVisible(stream, content.event) ? [notation.shown(content.event, show)] : [];
      case 'firstStreamPosition':
      case 'lastStreamPosition':
        return [`${content.$case} ${chosen(content)}`];
      default:
        return [content?.$case];
    }
  }

  return {
    async read(stream: string, step: Read) {
      const answer: unknown[] = [];
      const call = client.open(Streams.read, request(stream, step, { count: step.count ?? 1e6 })).end();
      call.on('data', (message: ReadResp) => answer.push(...shown(stream, step, message)));
      await once(call, 'end').catch((error: unknown) => answer.push(failure(error)));
      return answer;
    },
    async subscribe(stream: string, step: Read) {
      const call = client.open(Streams.read, request(stream, step, { subscription: {} })).end();
      const listener = run.listen(call, (message) => shown(stream, step, message));
      await eventually('the subscription to catch up', () => listener.hasEnded || listener.inbox.includes('caughtUp'));
      return listener.inbox.splice(0);
    },
  };
}
