/**
 * Reads everything from one member, and compares it with what the clients know. Reads of streams,
 * tags and fields have indexes of their own, so they are compared with that scan.
 */
import type { GraveyarClient, RecordedEvent } from '../../../src/client/index.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { describeEvent, EMITTED, REMOVALS } from './knowledge.ts';
import type { Knowledge, Placed } from './knowledge.ts';
import { connect } from './member.ts';
import type { Member } from './member.ts';
import { Violation } from './violation.ts';
import { CUSTOMERS } from './writes.ts';

/** An event without its bulk. */
export interface Scanned extends Placed {
  readonly erased: boolean;
  /** The data of a busy store's events: a client's has `customers`, and an emitted one the rest. */
  readonly customers?: readonly number[] | undefined;
  readonly counted?: { readonly n: number; readonly id: string } | undefined;
}

export interface Checking {
  readonly knowledge: Knowledge;
  readonly random: SeededRandom;
  readonly isBusy: boolean;
}

const CONSISTENCY = { consistency: 'linearizable' } as const;
const SEARCHES = 4;

/** Throws a violation if the member has lost, changed or brought back an event. Returns all. */
export async function checkEvents(member: Member, checking: Checking): Promise<Scanned[]> {
  const { knowledge, random, isBusy } = checking;
  using client = connect([member]);
  const events = await scan(client, checking);
  checkKnown(member.name, events, knowledge);

  // An append that its client has given up may arrive after the scan.
  const last = events.at(-1)?.position ?? -1;
  const compare = async (what: string, read: AsyncIterable<RecordedEvent>, expected: Scanned[]): Promise<void> => {
    const positions: number[] = [];
    for await (const event of read) {
      knowledge.saw(event);
      if (event.position <= last) positions.push(event.position);
    }
    if (positions.join() === expected.map(({ position }) => position).join()) return;
    throw new Violation(`${what} on ${member.name} has ${positions.length} events, and a scan has ${expected.length}`);
  };

  const streams = Map.groupBy(events, ({ streamId }) => streamId);
  const doomed = [...streams.keys()].filter((name) => knowledge.doomed.has(name));
  const sample = [...doomed.slice(-4), random.pick(doomed)];
  for (const [name, own] of streams) {
    const gap = own.find(({ revision }, at) => at > 0 && own[at - 1]?.revision !== revision - 1);
    if (gap !== undefined) throw new Violation(`${member.name} has ${describeEvent(gap)} after a wrong revision`);
    const isLeftOut = name.startsWith('$') || (knowledge.doomed.has(name) && !sample.includes(name));
    if (!isLeftOut) await compare(name, client.readStream(name, CONSISTENCY), own);
  }

  for (let n = 0; isBusy && n < SEARCHES; n++) {
    const value = random.below(CUSTOMERS);
    const byField = client.readAll({ ...CONSISTENCY, filter: { kind: 'search', data: { key: 'customers', value } } });
    const naming = events.filter(({ customers }) => customers?.includes(value) === true);
    await compare(`the index for ${value}`, byField, naming);
    const byTag = client.readAll({ ...CONSISTENCY, filter: { kind: 'search', tags: [`customer:${value}`] } });
    const tagged = naming.filter((event) => event.customers?.[0] === value && !hasMarker(event, knowledge));
    await compare(`the tag of ${value}`, byTag, tagged);
  }
  return events;
}

async function scan(client: GraveyarClient, { knowledge, isBusy }: Checking): Promise<Scanned[]> {
  const events: Scanned[] = [];
  for await (const event of client.readAll(CONSISTENCY)) {
    knowledge.saw(event);
    const { id, streamId, revision, position, erased } = event;
    const hasJson = isBusy && !erased && event.contentType === 'application/json';
    const json = hasJson ? (event.json() as Pick<Scanned, 'customers'> & Scanned['counted']) : undefined;
    const counted = streamId.startsWith(EMITTED) ? json : undefined;
    events.push({ id, streamId, revision, position, erased, customers: json?.customers, counted });
  }
  return events;
}

/** A removal may have taken effect once it was sent, and must have once it was acknowledged. */
function checkKnown(name: string, events: readonly Scanned[], knowledge: Knowledge): void {
  const byPosition = new Map(events.map((event) => [event.position, event]));
  const lost: Placed[] = [];
  for (const event of knowledge.events.values()) {
    const fate = knowledge.doomed.get(event.streamId);
    const isSent = fate !== undefined && fate.step !== 'appending';
    const mayBeHidden = isSent && event.revision < REMOVALS[fate.kind].hides;
    const mayBeErased = isSent && hasMarker(event, knowledge);
    const found = byPosition.get(event.position);
    if (found === undefined) {
      if (!mayBeHidden) lost.push(event);
    } else if (found.erased && !mayBeErased) {
      throw new Violation(`${name} has erased ${describeEvent(event)}`);
    } else if (isSent && fate.step !== 'sent' && (mayBeHidden || (mayBeErased && !found.erased))) {
      throw new Violation(`${name} shows ${describeEvent(event)} after its ${fate.kind}`);
    }
  }
  const [first] = lost;
  if (first === undefined) return;
  throw new Violation(`${name} has lost ${lost.length} events, such as ${describeEvent(first)} at ${first.position}`);
}

function hasMarker({ streamId, revision }: Placed, { doomed }: Knowledge): boolean {
  const fate = doomed.get(streamId);
  return fate !== undefined && revision < REMOVALS[fate.kind].erases;
}
