/**
 * What the owner of a server projection does, and a look at the indexes and the clients.
 */
import { expect } from 'vitest';
import type { Tasks } from './event-tasks.ts';

const HANDLER = '  sold(s, e) { s["<b>id</b>"] = e.data.id; },';

export const PROJECTION_TASKS: Tasks = {
  'lists the indexes': async (visitor) => {
    await visitor.site.client.indexes.create('customer', { data: 'customer.id' });
    await visitor.follow('Indexes');
    await visitor.seesColumn('Name', ['category', 'event-id', 'correlation', 'customer']);
    await visitor.seesColumn('State', ['ready', 'ready', 'ready', 'ready']);
    await visitor.inspect();
  },

  'finds the client that causes conflicts': async (visitor) => {
    const append = () => visitor.site.client.append('<b>hot</b>', [{ type: 't' }], { expectedVersion: 7 });
    await Promise.allSettled(Array.from({ length: 20 }, append));
    await visitor.follow('Clients');
    await visitor.sees('<b>hot</b>');
    await visitor.inspect();
  },

  'finds the fault of a server projection, skips the event, and reads a state': async (visitor) => {
    const { client } = visitor.site;
    const data = Buffer.from('{"id":9007199254740993}');
    await client.append('till-1', [{ type: 'sold' }, { type: 'sold', data, contentType: 'application/json' }]);
    await client.serverProjections.create('last sale', `fromCategory('till').foreachStream().when({\n${HANDLER}\n})`);
    await visitor.follow('Projections');
    await visitor.seesColumn('Status', ['faulted']);
    expect(await visitor.column('Lag')).not.toEqual(['0']);
    await visitor.inspect();
    await visitor.follow('last sale');
    await visitor.sees('line 2: TypeError');
    await visitor.sees('Event 0 of till-1');
    expect(await visitor.page.locator('mark').textContent()).toBe(HANDLER);
    await visitor.inspect();
    for (let times = 0; times < 2; times++) await visitor.press('Skip the event');
    await visitor.sees('no event waits');
    await visitor.fill({ Partition: 'till-2' });
    await visitor.press('Show');
    await visitor.sees('This partition has no state');
    await visitor.follow('till-1');
    await visitor.sees('9007199254740993');
    await visitor.inspect();
    for (let times = 0; times < 2; times++) await visitor.press('Stop');
    await visitor.sees('The projection was stopped');
    expect((await client.serverProjections.get('last sale')).status).toBe('stopped');
  },
};
