// The operator's token works without the store, and can be replaced.
import { describe, expect, it, onTestFinished } from 'vitest';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { AccessControl } from '../../../../src/security/access-control.ts';
import type { Caller } from '../../../../src/security/caller.ts';
import { OperatorToken } from '../../../../src/security/authentication/operator-token.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { silentLogger as logger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const OLD = 'a'.repeat(32);
const NEW = 'b'.repeat(32);
const call = { method: 'm', forwarded: false, client: null, audited: false, isLogged: false };

const shown = (authorization: string | null) => ({ authorization, address: '::1', certificateNames: () => [] });

describe('the token', () => {
  it('is recognized only as a bearer token, and whole', () => {
    const token = new OperatorToken(() => OLD, new ManualClock());
    expect(token.recognize(shown(`Bearer ${OLD}`))).toMatchObject({ by: 'operator-token' });
    expect(token.recognize(shown(`bearer ${OLD}`))).not.toBeNull();
    for (const wrong of [null, '', OLD, `Basic ${OLD}`, `Bearer ${OLD}a`, `Bearer ${OLD.slice(1)}`, 'Bearer ']) {
      expect(token.recognize(shown(wrong))).toBeNull();
    }
  });

  it('is read again when another one is shown, at most every 5 seconds', () => {
    const clock = new ManualClock();
    let current: string | null = OLD;
    let reads = 0;
    const token = new OperatorToken(() => {
      reads += 1;
      return current;
    }, clock);
    current = NEW;
    clock.advance(4_999);
    expect(token.recognize(shown(`Bearer ${NEW}`))).toBeNull();
    clock.advance(1);
    expect(token.recognize(shown(`Bearer ${NEW}`))).not.toBeNull();
    expect(token.recognize(shown(`Bearer ${OLD}`))).toBeNull();
    expect(reads).toBe(2);
    current = null;
    clock.advance(5_000);
    expect(token.recognize(shown(`Bearer ${OLD}`))).toBeNull();
    expect(token.recognize(shown(`Bearer ${NEW}`))).not.toBeNull();
  });
});

it('allows managing the cluster, but no users and no streams', async () => {
  const pipeline = createPipeline(await MemoryStore.open());
  onTestFinished(() => pipeline.stop());
  const clock = new ManualClock();
  const operatorToken = new OperatorToken(() => OLD, clock);
  const access = new AccessControl({ pipeline, clock, logger, required: true, operatorToken });
  onTestFinished(() => access.stop());
  // At once: it does not wait for the users.
  const caller = access.authenticate(shown(`Bearer ${OLD}`)) as Caller;
  for (const action of ['cluster-read', 'cluster-admin'] as const) access.checkAction(caller, action, call);
  expect(() => {
    access.checkAction(caller, 'users', call);
  }).toThrow('users');
  const { signal } = new AbortController();
  const append = {
    streams: [{ streamId: 's', events: [], expectedVersion: { kind: 'any' as const } }],
    condition: null,
  };
  await expect(access.pipelineFor(caller, call).append(append, signal)).rejects.toThrow('append');
});
