/**
 * The events of the large store: orders with random names, a few refunds, and one long ledger. Each
 * event has a person's tag and a correlation id. An append follows from its number, except for ids.
 */
import { hash, randomUUID } from 'node:crypto';
import type { GraveyarClient } from '../../../src/client/index.ts';

type Events = Parameters<GraveyarClient['append']>[1];

/** One append in this many begins with an event of the type `disputed`, and one is a refund. */
const RARE = 5_000;
const FIRST_DISPUTE = 6;
/** The ledger ends at two million events. */
const LEDGER_UNTIL = 1_143_000;

function uuid(n: number): string {
  return hash('md5', String(n)).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** The stream that append `n` begins. Each multiple of 4 begins an order. */
export function order(n: number): string {
  return `order-${uuid(n)}`;
}

/** The tag of the owner of order `n`. There are 130,091 persons. */
export function person(n: number): string {
  return `person:${n % 10_007}.${Math.floor(n / 10_007) % 13}`;
}

/** The number of events of the type `disputed` in the first `appends` appends. */
export function disputes(appends: number): number {
  return Math.ceil((appends - FIRST_DISPUTE) / RARE);
}

/** Append `n` has 20 to 50 events. Every fourth goes to an older order. */
export function appendNumber(n: number): { stream: string; events: Events } {
  const owner = n % 4 === 3 ? ((Math.imul(n, 2_654_435_761) >>> 0) % n) & ~3 : n;
  const tags = [person(owner)];
  const events = [];
  let metadata = Buffer.alloc(0);
  for (let i = 0; i < 20 + ((n * 7) % 31); i++) {
    if (i % 5 === 0) metadata = Buffer.from(`{"correlationId":"${randomUUID()}"}`);
    const sku = (n * 31 + i * 977) % 99_991;
    const data = Buffer.from(`{"sku":"s${sku}","quantity":${1 + (i % 9)},"cents":${(n + i * 131) % 90_001}}`);
    const type = i === 0 && n % RARE === FIRST_DISPUTE ? 'disputed' : `step-${i % 10}`;
    events.push({ type, contentType: 'application/json', tags, metadata, data });
  }
  if (n % 20 === 1 && n < LEDGER_UNTIL) return { stream: 'ledger-main', events };
  return { stream: n % RARE === 2 ? `refund-${uuid(n)}` : order(owner), events };
}
