/**
 * Clients that perform the workload on real servers, with the SDK.
 *
 * Invariant: every answer is recorded unchanged. An error that a correct store never returns ends
 * the run.
 */
import {
  AppendConditionFailedError,
  DeadlineExceededError,
  DiskFullError,
  EventIdConflictError,
  GraveyarClient,
  GraveyarError,
  StreamNotFoundError,
  WrongExpectedVersionError,
} from '../../../src/client/index.ts';
import type { AppendResult, AppendSession, NewEvent, RecordedEvent } from '../../../src/client/index.ts';
import { isPlain } from '../../stress/simulation/whole/life/record.ts';
import type { Answer, Part } from '../history/history.ts';
import { pause } from '../within.ts';
import { appendAnswer, readAnswer, RecordingClient } from './recording-client.ts';
import type { HistoryRecorder, StoreAccess } from './recording-client.ts';
import { checkEvent, dataOf, labelsOf, NEWEST_EVENTS, queryOf, tagsOf } from './workload.ts';
import type { AppendIntent, ReadIntent, Workload } from './workload.ts';

export interface SdkClientsOptions {
  readonly count: number;
  readonly recorder: HistoryRecorder;
  readonly workload: Workload;
  readonly addresses: readonly string[];
  /** Pause of a client before each operation. */
  readonly restMillis: () => number;
  readonly signal: AbortSignal;
  /** Whether conditions also name a field, which older releases refuse. */
  readonly usesFields?: boolean;
}

/** Maximum size of the data of an event. */
export const DATA_BYTES_MAX = 400;
/** How long a call may take, including retries. */
const DEADLINE_MILLIS = 5_000;

/**
 * Runs the clients until the signal is aborted. Every second one appends through a session that
 * they share, and its loads share a call with theirs. Resolves when all have stopped. Rejects when
 * one gets an unexpected error.
 */
export async function runSdkClients(options: SdkClientsOptions): Promise<void> {
  const { addresses, count, recorder, workload, signal, restMillis } = options;
  const shared = new GraveyarClient(addresses, { deadlineMillis: DEADLINE_MILLIS });
  const session = shared.session();
  const run = async (index: number): Promise<void> => {
    // Each client starts with a different member.
    const turned = addresses.map((_, at) => addresses[(at + index) % addresses.length] ?? '');
    const access = new SdkAccess(
      turned,
      index % 2 === 0 ? null : { client: shared, session },
      options.usesFields === true,
    );
    try {
      const client = new RecordingClient(access, workload, recorder);
      await client.run(
        () => pause(restMillis(), signal),
        () => signal.aborted,
      );
    } finally {
      access.close();
    }
  };
  try {
    await Promise.all(Array.from({ length: count }, (_, index) => run(index)));
  } finally {
    shared.close();
  }
}

interface Shared {
  readonly client: GraveyarClient;
  readonly session: AppendSession;
}

class SdkAccess implements StoreAccess {
  readonly #client: GraveyarClient;
  /** For reads that may be stale: they go to one member. */
  readonly #single: GraveyarClient;
  readonly #shared: Shared | null;
  readonly #usesFields: boolean;

  constructor(addresses: readonly string[], shared: Shared | null, usesFields: boolean) {
    this.#usesFields = usesFields;
    this.#client = new GraveyarClient(addresses, { deadlineMillis: DEADLINE_MILLIS });
    this.#single = new GraveyarClient(addresses[0] ?? '', { deadlineMillis: DEADLINE_MILLIS });
    this.#shared = shared;
  }

  append(intent: AppendIntent): Promise<Answer | null> {
    return outcomeOf(async () => appendAnswer(intent, await this.#append(intent)));
  }

  read(intent: ReadIntent): Promise<Answer | null> {
    return outcomeOf(async () => {
      const all = await this.#read(intent);
      const events = all.filter(({ streamId }) => isPlain(streamId));
      for (const event of events) checkEvent(event, DATA_BYTES_MAX);
      // Events of streams that live and die say nothing about the others.
      return events.length === 0 && all.length > 0 ? null : readAnswer(intent, events);
    });
  }

  close(): void {
    this.#client.close();
    this.#single.close();
  }

  async #append({ kind, parts, condition }: AppendIntent): Promise<readonly AppendResult[]> {
    if (kind === 'append') {
      const [{ stream, expected }] = parts;
      const to = this.#shared?.session ?? this.#client;
      return [await to.append(stream, eventsOf(parts[0], this.#usesFields), { expectedVersion: expected })];
    }
    const appends = parts.map((part) => ({
      streamId: part.stream,
      events: eventsOf(part, this.#usesFields),
      expectedVersion: part.expected,
    }));
    if (condition === null) return this.#client.transaction(appends);
    const { after } = condition;
    const query = queryOf(condition, parts, this.#usesFields);
    return this.#client.transaction(appends, {
      condition: { query, ...(after === null ? {} : { afterPosition: after }) },
    });
  }

  async #read({ stream, direction, from, consistency }: ReadIntent): Promise<readonly RecordedEvent[]> {
    const client = consistency === 'linearizable' ? (this.#shared?.client ?? this.#client) : this.#single;
    const range = direction === 'backwards' ? { limit: NEWEST_EVENTS } : { from };
    const wanted = typeof consistency === 'string' ? consistency : { atLeastPosition: consistency.atLeast };
    const options = { direction, ...range, consistency: wanted, deadlineMillis: DEADLINE_MILLIS };
    const events: RecordedEvent[] = [];
    try {
      const stored = stream === null ? client.readAll(options) : client.readStream(stream, options);
      for await (const batch of stored.batches()) events.push(...batch);
    } catch (error) {
      if (!(error instanceof StreamNotFoundError)) throw error;
    }
    return events;
  }
}

function eventsOf({ ids }: Part, hasLabels: boolean): NewEvent[] {
  return ids.map((id) => ({
    id,
    type: 'tested',
    data: dataOf(id, DATA_BYTES_MAX),
    tags: tagsOf(id),
    ...(hasLabels && { metadata: labelsOf(id) }),
  }));
}

async function outcomeOf(work: () => Promise<Answer | null>): Promise<Answer | null> {
  try {
    return await work();
  } catch (error) {
    const rejection = rejectionOf(error);
    if (rejection === null && !isUnknown(error)) throw error;
    return rejection;
  }
}

function rejectionOf(error: unknown): Answer | null {
  if (error instanceof WrongExpectedVersionError) {
    return { result: 'wrong-version', version: error.actualRevision, failed: error.streamId };
  }
  if (error instanceof EventIdConflictError) return { result: 'id-conflict' };
  if (error instanceof AppendConditionFailedError) return { result: 'condition-failed', version: error.position };
  return null;
}

/**
 * Whether the error leaves the outcome of the call unknown, as a missing or late answer does. A
 * full disk refuses only the last attempt: an earlier one may have taken effect.
 */
export function isUnknown(error: unknown): boolean {
  if (error instanceof DeadlineExceededError || error instanceof DiskFullError) return true;
  return error instanceof GraveyarError && error.retryable;
}
