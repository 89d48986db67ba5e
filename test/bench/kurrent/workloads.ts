/**
 * The data and the workloads of `run-kurrent.ts`, which have the names of the rows in
 * `test/acceptance/kurrent/README.md`. In a name, "64/4" means 64 callers on 4 connections.
 */
import assert from 'node:assert/strict';
import { randomInt, randomUUID } from 'node:crypto';
import { defined } from '../../../src/lib/assert.ts';
import { ProjectionsService as Projections } from '../../../src/wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import { eventually } from '../../support/eventually.ts';
import type { Endpoint } from '../../support/kurrent/endpoint.ts';
import { JsonClient } from '../../support/kurrent/json-client.ts';
import { pause } from '../../support/within.ts';
import { forMillis, repeat, summarize, timeCalls, upTo } from '../measure.ts';
import type { Calls, Shape, Timing, Window } from '../measure.ts';
import { repeatCall } from '../peers/clients.ts';
import { loadBatchAppend } from './batch-append-load.ts';
import { CountingClient } from './counting-client.ts';

interface Workload extends Shape {
  /** Runs one round on a filled server. */
  readonly run: (server: Endpoint, shape: Shape & Timing, window: Window) => Promise<Calls>;
}

type Step = (client: CountingClient) => Promise<void>;

const ORDER_EVENTS = 30;
const ACCOUNT_EVENTS = 900;
const SCRIPT_MILLIS = 600_000;
const SUM = '.when({ $init: () => ({ cents: 0 }), Picked: (total, { body }) => { total.cents += body.cents; } })';

const accountsFor = (orders: number): number => Math.ceil(orders / 200);
const NOTE = 'Please leave the parcel with the neighbour if nobody is at home';
const data = (): string =>
  JSON.stringify({
    cart: randomUUID(),
    product: randomUUID(),
    shelf: randomInt(9),
    cents: randomInt(9_999),
    note: NOTE,
  });

/** Appends orders, accounts and links to orders, interleaved as concurrent writers leave them. */
export async function fill(server: Endpoint, orders: number): Promise<void> {
  const accounts = accountsFor(orders);
  const linkedOrders = (accounts * ACCOUNT_EVENTS) / ORDER_EVENTS;
  assert(orders >= linkedOrders, `--orders must be at least ${linkedOrders}`);
  using client = await CountingClient.connect(server);
  await repeat(100, upTo(orders * ORDER_EVENTS), async (n) => {
    const [order, revision] = [n % orders, Math.floor(n / orders)];
    await client.append(`order-${order}`, 'Picked', [data()]);
    if (order >= linkedOrders) return;
    await client.append(`account-${order % accounts}`, 'Booked', [data()]);
    await client.append('urgent', '$>', [`${revision}@order-${order}`]);
  });
}

/** Each caller repeats a short step on its connection. */
function repeated(inFlight: number, connections: number, step: Step, eventsEach = 1): Workload {
  const run: Workload['run'] = async (server, shape, window) => {
    using stack = new DisposableStack();
    const idle: CountingClient[] = [];
    while (idle.length < inFlight) {
      const client = stack.use(await CountingClient.connect(server));
      idle.push(...Array.from({ length: inFlight / connections }, () => client));
    }
    const call = async (): Promise<void> => {
      const client = defined(idle.pop(), 'the connection of a caller');
      await step(client);
      idle.push(client);
    };
    return await repeatCall(call, shape, window);
  };
  return { inFlight, eventsEach, run };
}

/** A round has only a few of these tasks, so it ends with a task, and not at a fixed time. */
function long(eventsEach: number, task: (client: CountingClient, server: Endpoint) => Promise<void>): Workload {
  const run: Workload['run'] = async (server, { millis }, window) => {
    using client = await CountingClient.connect(server);
    const hasTime = forMillis(millis);
    const goesOn = (tasks: number): boolean => tasks === 0 || hasTime(tasks);
    window.begin();
    const { latencies } = await timeCalls(1, goesOn, () => task(client, server));
    window.end();
    return summarize(latencies);
  };
  return { inFlight: 1, eventsEach, run };
}

/** Runs a script over the events of all orders. `source` gets a name that no other run has. */
function script(events: number, source: (name: string) => string): Workload {
  return long(events, async (_, server) => {
    using client = new JsonClient(server);
    const name = randomUUID();
    const query = `fromCategory('order')${source(name)}`;
    await client.one(Projections.create, { query, continuous: { name, emitEnabled: query.includes('linkTo') } });
    const isDone = async (): Promise<boolean> => {
      await pause(50);
      const details = defined((await client.one(Projections.statistics, { name })).details, 'the statistics');
      assert.doesNotMatch(details.status, /Faulted/, details.stateReason);
      return details.eventsProcessedAfterRestart >= events;
    };
    await eventually('the script to handle all events', isDone, SCRIPT_MILLIS);
    await client.one(Projections.disable, { name, writeCheckpoint: true });
  });
}

function appending(count: number): Step {
  return (client) =>
    client.append(`visit-${randomUUID()}`, 'Began', Array.from({ length: count }, data), { isNew: true });
}

/** The rates of the rows that begin with "reads" count calls. All others count events. */
export function workloads(orders: number): Readonly<Record<string, Workload>> {
  const accounts = accountsFor(orders);
  const [events, links, batched] = [orders * ORDER_EVENTS, accounts * ACCOUNT_EVENTS, orders * 50];
  const readOrder: Step = (client) => client.read(`order-${randomInt(orders)}`, ORDER_EVENTS);
  const readAccount: Step = (client) => client.read(`account-${randomInt(accounts)}`, ACCOUNT_EVENTS);
  const linking = (name: string): string => `.when({ Picked: (_, e) => { linkTo('${name}' + e.body.shelf, e); } })`;
  return {
    'reads of 30 events, 64/4': repeated(64, 4, readOrder),
    'reads of 30 events, 64/64': repeated(64, 64, readOrder),
    'reads of 30 events, 1/1': repeated(1, 1, readOrder),
    'reads of 900 events, 4/4': repeated(4, 4, readAccount),
    'reads of the last event, 64/4': repeated(64, 4, (client) => client.read(`order-${randomInt(orders)}`, 1)),
    'reading through links': long(links, (client) => client.read('urgent', links)),
    'reading a category': long(events, (client) => client.read('$ce-order', events)),
    'summing a category in a script': script(events, () => SUM),
    'summing each stream of a category in a script': script(events, () => `.foreachStream()${SUM}`),
    'linking a category in a script': script(events, linking),
    'appends, 64/4': repeated(64, 4, appending(1)),
    'appends, 64/64': repeated(64, 64, appending(1)),
    'appends, 1/1': repeated(1, 1, appending(1)),
    'appends of 100 events, 8/4': repeated(8, 4, appending(100), 100),
    'BatchAppend, 1,024/1': long(batched, (client) => loadBatchAppend(client, batched, 1_024, Buffer.from(data()))),
  };
}
