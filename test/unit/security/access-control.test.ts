// Valid calls are not refused while a member still learns users, roles and tokens.
import { expect, it, onTestFinished } from 'vitest';
import { notServing } from '../../../src/domain/errors.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { StreamRead } from '../../../src/pipeline/event-pipeline.ts';
import { AccessControl } from '../../../src/security/access-control.ts';
import type { CallerCredentials } from '../../../src/security/caller.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';

const { signal } = new AbortController();
const READ: StreamRead = {
  streamId: 's',
  direction: 'forwards',
  fromRevision: null,
  limit: null,
  consistency: { kind: 'local' },
};
const ANN: CallerCredentials = { authorization: null, address: 'a', certificateNames: () => ['ann'] };

function open(store: Store, required: boolean, mayBootstrap = false, clock = systemClock): AccessControl {
  const pipeline = createPipeline(store);
  // The members that require authentication are followers here.
  const options = { pipeline, clock, logger: silentLogger, leads: () => false };
  const access = new AccessControl({ ...options, required, mayBootstrap });
  onTestFinished(async () => {
    access.stop();
    await pipeline.stop();
  });
  return access;
}

/** The store with other methods. */
function withMethods(store: Store, methods: Partial<Store>): Store {
  return new Proxy(store, {
    get: (target, name) => {
      const value: unknown = Reflect.get(name in methods ? methods : target, name, target);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}

it('a member that starts reads all roles before it admits a user', async () => {
  const store = await MemoryStore.open();
  const { accounts } = open(store, false);
  await accounts.setRole({ name: 'own', grants: [{ actions: ['cluster-read'], streams: '*' }] }, null, signal);
  await accounts.setUser({ name: 'ann', password: undefined, roles: ['own'] }, null, signal);

  const [users, roles] = [Promise.withResolvers<null>(), Promise.withResolvers<null>()];
  const slow = withMethods(store, {
    readStream: async function* (streamId, from, direction) {
      if (streamId === '$roles') await roles.promise;
      yield* store.readStream(streamId, from, direction);
      if (streamId === '$users') users.resolve(null);
    },
  });
  const access = open(slow, true);
  await users.promise;
  const admitted = access.authenticate(ANN);
  roles.resolve(null);
  const caller = await admitted;
  access.checkAction(caller, 'cluster-read', {
    method: 'm',
    forwarded: false,
    client: null,
    audited: false,
    isLogged: false,
  });
  expect(caller.user).toBe('ann');
});

it('a certificate has expired if it has by the latest clock of a voter', async () => {
  const now = systemClock.nowMicros();
  const clock = { ...systemClock, doubt: { earliest: now, latest: now + 3600e6 } };
  const access = open(await MemoryStore.open(), false, false, clock);
  await access.accounts.setUser({ name: 'ann', password: undefined, roles: [] }, null, signal);
  const until = (end: number) => Promise.try(() => access.authenticate({ ...ANN, certificateEnd: () => end }));
  expect(await until(clock.doubt.latest)).toMatchObject({ user: 'ann' });
  await expect(until(clock.doubt.latest - 1)).rejects.toThrow('the client certificate has expired');
});

it('a member catches up before it refuses a certificate', async () => {
  const store = await MemoryStore.open();
  const access = open(withMethods(store, { onApplied: () => () => undefined }), true);
  await access.accounts.current(signal);
  await open(store, false).accounts.setUser({ name: 'ann', password: undefined, roles: [] }, null, signal);
  expect(await access.authenticate(ANN)).toMatchObject({ user: 'ann', by: 'certificate' });
  const unknown = { ...ANN, certificateNames: () => ['bob'] };
  await expect(access.authenticate(unknown)).rejects.toThrow('no name in the client certificate is a user');
});

it.each([
  ['joins a cluster, sends the caller to another', false, true, 'NOT_SERVING'],
  ['may bootstrap a cluster, sends an application to another', true, false, 'NOT_SERVING'],
  ['may bootstrap a cluster, refuses a caller that wants to manage it', true, true, 'UNAUTHENTICATED'],
])('a member without users that %s', async (_, mayBootstrap, managesCluster, code) => {
  const empty = withMethods(await MemoryStore.open(), {
    identity: null,
    awaitLinearizable: () => Promise.reject(notServing('this member has no cluster')),
  });
  const access = open(empty, true, mayBootstrap);
  await expect(access.authenticate({ ...ANN, managesCluster })).rejects.toMatchObject({ code });
});

it('a member that has started authorizes reads only when it has caught up with its cluster', async () => {
  const store = await MemoryStore.open();
  const { accounts } = open(store, false);
  await accounts.setUser({ name: 'ann', password: undefined, roles: ['reader'] }, null, signal);
  await accounts.setUser({ name: 'bob', password: undefined, roles: ['monitor'] }, null, signal);

  // It lags behind: it has not applied yet that ann was removed.
  const caughtUp = Promise.withResolvers<undefined>();
  let isBehind = true;
  const behind = withMethods(store, {
    get caughtUp() {
      return !isBehind;
    },
    awaitLinearizable: () => caughtUp.promise,
    readStream: async function* (streamId, from, direction) {
      for await (const chunk of store.readStream(streamId, from, direction)) {
        yield isBehind ? chunk.filter(({ firstRevision }) => firstRevision < 2) : chunk;
      }
    },
  });
  const access = open(behind, true);
  const call = { method: 'm', forwarded: false, client: null, audited: false, isLogged: false };
  const ann = await access.authenticate(ANN);
  await accounts.removeUser('ann', null, signal);
  const read = access.pipelineFor(ann, call).readStream(READ, signal)[Symbol.asyncIterator]().next();
  // The cluster can be repaired meanwhile.
  access.checkAction(await access.authenticate({ ...ANN, certificateNames: () => ['bob'] }), 'cluster-read', call);
  isBehind = false;
  caughtUp.resolve(undefined);
  await expect(read).rejects.toThrow('no longer valid');
});
