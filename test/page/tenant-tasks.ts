/**
 * What users with few rights are offered, and the form of a consumer group.
 */
import { expect } from 'vitest';
import type { Tasks } from './event-tasks.ts';

export const TENANT_TASKS: Tasks = {
  'creates a consumer group as a tenant': async (admin) => {
    const visitor = await admin.tenant('dunning', [{ actions: ['read', 'group-admin'], streams: 'bill-*' }]);
    await visitor.follow('Consumer groups');
    await visitor.press('New consumer group');
    await visitor.choose('Select events by', 'Stream');
    await visitor.fill({ Name: 'reminders', Stream: 'bill-1' });
    await visitor.press('Create');
    await visitor.sees('No consumer is connected');
    expect(await admin.site.client.groups.get('reminders')).toMatchObject({ parked: 0 });
  },
};
