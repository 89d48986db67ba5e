/**
 * What the author of a server projection does in the editor. These tasks need a sign-in.
 */
import type { Locator } from 'playwright-core';
import { expect } from 'vitest';
import { ownershipRole, PROJECTION_KIND } from '../../../src/security/ownership-records.ts';
import type { Tasks } from './event-tasks.ts';
import type { Visitor } from './visitor.ts';

const LONG = 'of_all_branches_in_the_north'.repeat(3);
const HANDLER = "  paid(s, e) { s.last = e.data.id; log('<b>seen</b>'); emit('kiosk.out', 'noted', s); },";
const SCRIPT = `// Remembers the last payment.\nfromCategory('kiosk').foreachStream().when({\n${HANDLER}\n});`;

const counting = (step: number): string =>
  `fromStream('meter').when({ $init: () => ({ n: 0 }), $any(s) { s.n += ${step}; } });`;

function editorOf({ page }: Visitor): Locator {
  return page.getByRole('textbox', { name: 'Script' });
}

async function write(visitor: Visitor, script: string): Promise<void> {
  await visitor.tabTo(editorOf(visitor));
  await visitor.page.keyboard.press('Control+a');
  // Typing over coloured text makes Chromium copy its style, and log that the policy has refused
  // it.
  await visitor.page.keyboard.press('Backspace');
  await visitor.page.keyboard.insertText(script);
  await seesScript(visitor, script);
}

async function seesScript(visitor: Visitor, script: string): Promise<void> {
  await expect.poll(() => editorOf(visitor).locator('.cm-line').allTextContents()).toEqual(script.split('\n'));
}

async function seesMarked({ page }: Visitor, ...lines: string[]): Promise<void> {
  await expect.poll(() => page.locator('.faulty').allTextContents()).toEqual(lines);
}

/** Opens the dialog of an action, checks an option, and confirms. */
async function confirm(visitor: Visitor, action: string, option?: string): Promise<void> {
  await visitor.press(action);
  const dialog = visitor.page.getByRole('dialog');
  if (option !== undefined) await visitor.activate(dialog.getByLabel(option), 'Space');
  await visitor.press(action, dialog);
}

function storageOf({ page }: Visitor): Promise<string> {
  return page.evaluate('JSON.stringify([sessionStorage, localStorage])');
}

export const EDITOR_TASKS: Tasks = {
  'a tenant writes, tries, creates, skips, resets and deletes a projection': async (admin) => {
    const { client } = admin.site;
    const [name, stream] = [`kiosk_${LONG}`, `kiosk-${LONG}`];
    const large = { type: 'paid', data: Buffer.from('{"id":9007199254740993}'), contentType: 'application/json' };
    const { lastPosition } = await client.append(stream, [{ type: 'paid', data: { id: 1 } }, large, { type: 'paid' }]);
    const output = (): Promise<unknown[]> => Array.fromAsync(client.readStream('kiosk.out'));
    const tenant = await admin.tenant('kiosk', [
      { actions: ['projection-admin', 'read', 'append'], streams: 'kiosk*' },
    ]);
    await tenant.follow('Projections');
    await tenant.follow('New projection');
    await tenant.fill({ Name: 'foreign' });
    await tenant.press('Try');
    await tenant.sees(/projection-admin.*foreign|foreign.*projection-admin/);
    await tenant.fill({ Name: name });
    await write(tenant, 'fromAll().when({\n  paid(s) { s. },\n});');
    await tenant.press('Try');
    await tenant.sees('line 2: SyntaxError');
    await seesMarked(tenant, '  paid(s) { s. },');

    await write(tenant, SCRIPT);
    await seesMarked(tenant);
    await tenant.activate(tenant.page.getByLabel('May emit events'), 'Space');
    await tenant.page.reload();
    await seesScript(tenant, SCRIPT);
    await tenant.fill({ 'From position': String(lastPosition - 2) });
    await tenant.press('Try');
    await tenant.seesColumn('State', ['last: 1', 'last: 9007199254740993']);
    await seesMarked(tenant, HANDLER);
    await tenant.inspect();
    await tenant.press('Details', tenant.row('9007199254740993'));
    await tenant.sees('noted to kiosk.out');
    await tenant.sees('<b>seen</b>');
    await tenant.inspect();
    await tenant.press('Close');
    await tenant.follow(`Event 2 of ${stream}, at position ${lastPosition.toLocaleString('en-US')}`);
    await tenant.sees('Content type');
    await tenant.press('Close');

    await confirm(tenant, 'Create');
    await tenant.sees('This projection is faulted');
    expect(await client.serverProjections.get(name)).toMatchObject({ script: SCRIPT, emit: true, owner: 'kiosk' });
    expect(await storageOf(tenant)).not.toContain('Remembers');
    await tenant.follow('Edit');
    await seesMarked(tenant, HANDLER);
    await tenant.press('Try');
    await tenant.sees('The script has handled 0 events');
    await seesMarked(tenant, HANDLER);
    await write(tenant, SCRIPT.replace(HANDLER, '$init: () => ({ n: 0 }), paid() {},'));
    await tenant.press('Try');
    await tenant.seesColumn('State', ['last: 9007199254740993']);
    await tenant.inspect();
    await tenant.press('Save');
    await tenant.sees('$init has changed');
    await tenant.press('Cancel');
    await tenant.follow('Back to the projection');
    await confirm(tenant, 'Retry');
    await tenant.sees('tries the event again');
    await expect.poll(async () => (await client.serverProjections.get(name)).status).toBe('faulted');
    await tenant.page.reload();
    await confirm(tenant, 'Skip the event');
    await tenant.sees('no event waits');
    expect(await output()).toHaveLength(2);
    await confirm(tenant, 'Reset');
    await tenant.sees('This projection is faulted');
    await confirm(tenant, 'Delete', 'Also erase');
    await tenant.page.getByRole('heading', { name: 'Server projections' }).waitFor();
    await expect.poll(() => client.serverProjections.list()).not.toContainEqual(expect.objectContaining({ name }));
    await expect(output()).rejects.toMatchObject({ code: 'STREAM_NOT_FOUND' });
  },

  'an edit that was overtaken is refused, and its text outlasts a deletion': async (visitor) => {
    const { client } = visitor.site;
    const projections = client.serverProjections;
    await client.append('meter', [{ type: 'read' }]);
    await projections.create('meter', counting(1));
    await projections.state('meter', { atLeast: 'end' });
    await visitor.open('projection', { name: 'meter' });
    await visitor.follow('Edit');
    await write(visitor, counting(2));
    await projections.update('meter', { script: counting(3) });
    await visitor.page.reload();
    await confirm(visitor, 'Save');
    await visitor.sees(/"meter".*changed/);
    expect((await projections.get('meter')).script).toBe(counting(3));
    await visitor.press('Cancel');
    await expect.poll(() => visitor.page.locator('.lines mark').allTextContents()).toEqual([counting(3), counting(2)]);
    await visitor.inspect();
    await visitor.press('Keep my version');
    await confirm(visitor, 'Save', 'Also reset');
    await visitor.follow('Edit');
    expect((await projections.state('meter', { atLeast: 'end' })).state).toEqual({ n: 2 });

    await write(visitor, '}');
    await confirm(visitor, 'Save');
    await seesMarked(visitor, '}');
    await visitor.press('Cancel');
    await confirm(visitor, 'Discard changes');
    await seesScript(visitor, counting(2));
    await write(visitor, counting(4));
    await projections.delete('meter');
    await visitor.sees('does not exist, or was deleted');
    await confirm(visitor, 'Create', 'Do not start');
    await visitor.page.getByRole('button', { name: 'Start' }).waitFor();
    expect(await projections.get('meter')).toMatchObject({ script: counting(4), status: 'stopped' });
    await projections.delete('meter');
  },

  'a trial shows 50 states at a time, and none after an erasure or a deletion': async (visitor) => {
    const { client } = visitor.site;
    const events = Array.from({ length: 52 }, (_, n) => ({ type: 'measured', data: { n } }));
    const states = events.map(({ data }) => `n: ${data.n}`);
    const { lastPosition } = await client.append('gauge', events);
    await visitor.open('projection');
    await write(visitor, "fromStream('gauge').when({ measured: (s, e) => e.data });");
    await visitor.fill({ Name: 'gauge', 'From position': String(lastPosition - 51), 'Events at most': '51' });
    await visitor.press('Try');
    await visitor.seesColumn('State', states.slice(0, 50));
    await visitor.press('Later');
    await visitor.seesColumn('State', states.slice(50, 51));
    await client.eraseEvents('gauge', [0], { reason: 'on request' });
    await visitor.sees('An event of this trial was erased or removed');
    await visitor.seesColumn('State', []);
    await visitor.press('Try');
    await visitor.seesColumn('State', states.slice(1, 51));
    await client.deleteStream('gauge');
    await visitor.seesColumn('State', []);

    await client.append('dial', events.slice(0, 1));
    await client.append('gauge', [{ type: '$>', data: Buffer.from('0@dial') }]);
    await visitor.press('Try');
    await visitor.seesColumn('State', states.slice(0, 1));
    await client.eraseEvents('dial', [0], { reason: 'on request' });
    await visitor.seesColumn('State', []);
  },

  'a projection says that Kubernetes declares it, and offers a reader no change': async (admin) => {
    const { access, serverProjections } = admin.site.client;
    const role = ownershipRole({ kind: PROJECTION_KIND, name: 'declared' });
    const record = JSON.stringify({ namespace: 'shop', resource: LONG });
    await access.setRole(role, [{ actions: ['read'], streams: record }]);
    await serverProjections.create('declared', counting(1));
    await admin.open('projection', { name: 'declared' });
    await admin.sees('Kubernetes declares this projection');
    await admin.inspect();
    await admin.follow('Edit');
    await seesScript(admin, counting(1));
    await admin.sees(`shop/${LONG}`);

    const reader = await admin.tenant('onlooker', [{ actions: ['projection-read'], streams: 'declared' }]);
    const offers = reader.page.locator('.heading .buttons > *');
    await reader.seesColumn('Name', ['declared']);
    expect(await offers.allTextContents()).toEqual(['CLI command']);
    await reader.follow('declared');
    await reader.sees(`shop/${LONG}`);
    expect(await offers.allTextContents()).toEqual(['CLI command']);
    expect(await reader.page.evaluate('JSON.stringify(performance.getEntries())')).not.toContain('editor.js');
    await serverProjections.delete('declared');
    await access.removeRole(role);
  },

  'a draft passes to no other store and no other user': async (admin) => {
    const tenant = await admin.tenant('author', [{ actions: ['projection-admin'], streams: 'own*' }]);
    const { page } = tenant;
    await tenant.open('projection');
    await write(tenant, '// private');
    await page.route('**/api/v1/me?*', async (route) => {
      const me = (await (await route.fetch()).json()) as object;
      await route.fulfill({ json: { ...me, lineage: 'another' } });
    });
    await page.reload();
    await tenant.sees("fromCategory('orders')");
    await page.unrouteAll({ behavior: 'wait' });
    await seesScript(tenant, '// private');
    await tenant.press('Sign out');
    await tenant.signIn('author');
    await seesScript(tenant, '// private');
    await tenant.press('Sign out');
    await tenant.signIn('admin');
    await tenant.sees("fromCategory('orders')");
    expect(await storageOf(tenant)).not.toContain('private');
  },

  'the editor takes all characters, and says if it cannot be loaded or cannot keep a draft': async (visitor) => {
    const { page } = visitor;
    await visitor.open('projection');
    await page.route('**/editor.js', (route) => route.fulfill({ status: 404 }));
    await page.reload();
    await visitor.sees('The editor could not be loaded');
    await page.unroute('**/editor.js');
    await page.reload();
    await page.evaluate("Storage.prototype.setItem = () => { throw new DOMException('', 'QuotaExceededError'); }; 0");
    await write(visitor, '1');
    // Outside the editor, this key moves the focus to the search.
    await page.keyboard.type('/2');
    await seesScript(visitor, '1/2');
    await visitor.sees('a reload would lose your changes');
    await page.reload();
  },
};
