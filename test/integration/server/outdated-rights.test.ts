// A member never judges by users that it knows may be outdated.
import { expect, it, onTestFinished } from 'vitest';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { systemClock as clock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { corruption } from '../../../src/storage/record/corruption.ts';
import { MemberAudit } from '../../../src/server/access/member-audit.ts';
import { openAccess } from '../../../src/server/access/open-access.ts';
import { LeaderContact } from '../../../src/server/leader-contact.ts';
import { Readiness } from '../../../src/server/readiness.ts';
import { silentLogger as logger } from '../../../src/runtime/telemetry/logger.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import type { Member } from '../../support/cluster/memory-cluster.ts';
import { eventually } from '../../support/eventually.ts';

const { signal } = new AbortController();
const FIRST = 'first password';
const DEFAULTS = loadSettings({ flags: {}, environment: {}, file: null });

function serve({ node }: Member, waitForCluster = false) {
  const pipeline = createPipeline(node.store);
  const settings = { ...DEFAULTS, authentication: true, auditRetention: 0, waitForCluster };
  const own = { audit: new MemberAudit(), registry: new MetricsRegistry(), adminPassword: FIRST, operatorToken: null };
  const access = openAccess(settings, { ...own, node, pipeline, clock, logger });
  onTestFinished(() => {
    access.stop();
    return pipeline.stop();
  });
  /** The name of the user, or the code of the refusal. */
  const signIn = async (password: string): Promise<string> => {
    const authorization = `Basic ${btoa(`admin:${password}`)}`;
    try {
      return (await access.authenticate({ authorization, address: password, certificateNames: () => [] })).user;
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  return { access, signIn };
}

async function clusterOfOne(): Promise<MemoryCluster> {
  const cluster = await MemoryCluster.start(['a']);
  onTestFinished(() => cluster.stop());
  await cluster.leader();
  return cluster;
}

it('a member with a part of the history does not accept the password that was valid there', async () => {
  const cluster = await clusterOfOne();
  const { access, signIn } = serve(cluster.member('a'));
  await eventually('the administrator', async () => (await signIn(FIRST)) === 'admin');
  await cluster.open('b');
  await cluster.member('a').node.admin.addLearner('b', signal);
  await cluster.level(1);
  // With this entry, the learner records that the first one is committed.
  await cluster.append(1);
  await cluster.level(2);
  await cluster.crash('b');
  await access.accounts.setUser({ name: 'admin', password: 'second password', roles: undefined }, null, signal);
  access.stop();
  await cluster.crash('a');

  const learner = serve(await cluster.open('b'));
  await cluster.member('b').node.store.waitForApplied(1, signal);
  expect(await learner.signIn(FIRST)).toMatch(/^NOT_(SERVING|LEADER)$/);
  await cluster.open('a');
  await eventually('the new password', async () => (await learner.signIn('second password')) === 'admin');
  expect(await learner.signIn(FIRST)).toBe('UNAUTHENTICATED');
});

it('an initial member without data does not accept the password of its file', async () => {
  const cluster = await clusterOfOne();
  const wiped = serve(await cluster.open('b', cluster.initial(['a', 'b'])));
  // This member starts later, so the other one has had its time.
  const waiting = serve(await cluster.open('c'), true);
  await eventually('the administrator', async () => (await waiting.signIn(FIRST)) === 'admin');
  expect(await wiped.signIn(FIRST)).toMatch(/^NOT_(SERVING|LEADER)$/);
});

it('a member is not ready, and refuses its users, until it can read its tokens', async () => {
  const member = (await clusterOfOne()).member('a');
  const { store } = member.node;
  const readStream = store.readStream.bind(store);
  store.readStream = (streamId, ...rest) => {
    if (streamId === '$tokens') throw corruption('a page', 'it is damaged');
    return readStream(streamId, ...rest);
  };
  const { access, signIn } = serve(member);
  const readiness = new Readiness(new LeaderContact(clock, 1000), () => undefined);
  onTestFinished(() => readiness.stop('stopping'));
  void readiness.follow(member.node, access);
  await eventually('the reason', () => readiness.notReady === 'cannot follow the stream $tokens: see the log');
  expect(await signIn(FIRST)).toBe('NOT_SERVING');

  store.readStream = readStream;
  await eventually('readiness', () => readiness.notReady === null);
  await eventually('the administrator', async () => (await signIn(FIRST)) === 'admin');
});
