/**
 * Reads everything from a damaged member, so that it meets its damage, and judges its answers by
 * those that a healthy member gives before and afterwards.
 *
 * Events are appended, removed and erased meanwhile. But an event, its whole content, and the part
 * that an erasure of fields keeps, each appear once and vanish once. So the damaged member must
 * have what the healthy one had both times, and nothing that had vanished before.
 */
import { crc32 } from 'node:zlib';
import { GraveyarClient, StreamNotFoundError, StreamTombstonedError } from '../../../../src/client/index.ts';
import type { RecordedEvent } from '../../../../src/client/index.ts';
import { withoutSecret } from '../../../support/client/mortal-streams.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Member } from '../member.ts';

/** What a member has said about its events, each with the position of the event. */
type Facts = Map<string, number>;

const READ_MILLIS = 120_000;
/** Reads of single streams use the index, which a read of all events does not. */
const STREAMS = 12;

/** Rejects if an answer is wrong or missing. Aborting the signal ends the wait for `damaged`. */
export async function compareAnswers(
  damaged: Member,
  healthy: Member,
  random: SeededRandom,
  signal: AbortSignal,
): Promise<void> {
  using suspect = new GraveyarClient(damaged.clientAddress, { discover: false });
  using witness = new GraveyarClient(healthy.clientAddress, { discover: false });
  const options = { deadlineMillis: READ_MILLIS, signal };
  const first = await witness.readAll(options).toArray();
  const end = first.at(-1)?.position ?? -1;
  // Drawing events instead of streams favours long streams, which have more of the index.
  const streams = new Set(Array.from({ length: STREAMS }, () => random.pick(first)?.streamId ?? []).flat());
  const factsAt = async (client: GraveyarClient, all?: readonly RecordedEvent[]): Promise<Facts> => {
    const facts: Facts = new Map();
    addFacts(facts, 'all events', all ?? (await client.readAll(options).toArray()));
    for (const stream of streams) {
      addFacts(facts, 'its stream', await client.readStream(stream, options).toArray().catch(noEvents));
    }
    return facts;
  };
  const before = await factsAt(witness, first);
  const answered = await factsAt(suspect);
  const after = await factsAt(witness);
  for (const fact of before.keys()) {
    if (after.has(fact) && !answered.has(fact)) throw new Error(`wrong answer: ${damaged.name} lacks ${fact}`);
  }
  for (const [fact, position] of answered) {
    if (position <= end && !before.has(fact)) throw new Error(`wrong answer: only ${damaged.name} has ${fact}`);
  }
}

function addFacts(facts: Facts, read: string, events: readonly RecordedEvent[]): void {
  for (const content of events) {
    const { position, streamId, revision, id, type, createdAt, erased, erasedFields } = content;
    const event = `${revision}@${streamId} at ${position} (${id}, ${type}, ${createdAt}) in a read of ${read}`;
    facts.set(event, position);
    if (erased) continue;
    facts.set(
      `the kept part ${digest({ ...withoutSecret(content), metadata: content.metadata })} of ${event}`,
      position,
    );
    if (erasedFields === undefined) facts.set(`the content ${digest(content)} of ${event}`, position);
  }
}

function digest({ data, metadata, tags }: Pick<RecordedEvent, 'data' | 'metadata' | 'tags'>): string {
  return `${crc32(data)} ${crc32(metadata)} ${tags.join()}`;
}

function noEvents(error: unknown): [] {
  if (error instanceof StreamNotFoundError || error instanceof StreamTombstonedError) return [];
  throw error;
}
