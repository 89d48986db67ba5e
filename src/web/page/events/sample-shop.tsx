/**
 * Offers sample events to an empty store. They suit the examples of the search and of the editor.
 *
 * Invariant: the samples are one transaction, and go only into streams that do not exist.
 */
import type { VNode } from 'preact';
import { send } from '../core/api.ts';
import { go, link } from '../core/route.ts';
import { Action } from '../parts/dialog.tsx';

const ORDERS = 12;
const PRODUCTS = [
  { sku: 'green-tea', price: 12.5 },
  { sku: 'teapot', price: 49 },
  { sku: 'kettle', price: 120 },
];
const STATES = ['new', 'paid', 'shipped'];

function sampleOrder(order: number): object[] {
  const id = 1 + (order % 5);
  const customer = { id, email: `customer${id}@example.com` };
  const items = PRODUCTS.slice(0, 1 + (order % 3));
  const amount = items.reduce((sum, { price }) => sum + price, 0);
  const [tags, metadata] = [[`customer:${id}`], { correlationId: `checkout-${order}`, userId: id }];
  const checkout = { type: 'cart-checked-out', tags, data: { amount, customer }, metadata };
  const events = STATES.slice(0, 1 + (order % 4)).map((state) => ({
    type: state === 'new' ? 'order-placed' : `order-${state}`,
    tags,
    data: { state, amount, customer, ...(state === 'new' && { items }) },
    metadata,
  }));
  return [
    { streamId: `carts-${order}`, expectedVersion: 'no-stream', events: [checkout] },
    { streamId: `orders-${order}`, expectedVersion: 'no-stream', events },
  ];
}

/** Shows the ways to fill a store. */
export function SampleShop(): VNode {
  const run = async (): Promise<string> => {
    const appends = Array.from({ length: ORDERS }, (_, at) => sampleOrder(1001 + at)).flat();
    await send('POST', 'transactions', {}, { appends });
    go(link('events'));
    return `Appended ${ORDERS} sample orders`;
  };
  return (
    <>
      <p>
        Try searches and projections on sample events, or bring your own with <code>graveyar import</code>, from a file
        or from KurrentDB. The manual begins in <code>docs/start.md</code>.
      </p>
      <Action label="Add a sample shop" button="Append the samples" title="Append sample events?" run={run}>
        <p>
          <strong>You cannot move another store into a store with samples</strong>, or import events with their original
          times, even if you delete the samples. Use a new data directory for those.
        </p>
        <p>This appends {ORDERS} orders of a tea shop, each with a stream for its cart and one for itself.</p>
      </Action>
    </>
  );
}
