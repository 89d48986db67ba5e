/**
 * An application in another namespace gets access with a GraveyarUser, and appends from a pod while
 * its token is renewed, the authority is replaced, and other phases kill and upgrade members. It
 * repeats nothing itself: any error of the SDK ends its pod.
 */
import assert from 'node:assert/strict';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { PROGRESS_MILLIS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { APPLICATION_NAMESPACE, NAMESPACE, STORE } from '../test-cluster.ts';
import type { TestCluster } from '../test-cluster.ts';
import { clientOptions, deleteAuthority, secretOf } from './secured-store.ts';

const NAME = 'invoicer';
const STREAM = 'invoices-1';
const MOUNT = '/var/run/graveyar';
const HERE = ['--namespace', APPLICATION_NAMESPACE];
const USERS = `/apis/graveyar.dev/v1alpha1/namespaces/${APPLICATION_NAMESPACE}/graveyarusers`;
const PODS = `/api/v1/namespaces/${APPLICATION_NAMESPACE}/pods`;
const LIFETIME_SECONDS = 300;

/**
 * For each twentieth event that its subscription delivers, it prints their number and the longest
 * time of an append. Its deadline is the longest gap that a run accepts.
 */
const PROGRAM = `
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { GraveyarClient } from '/app/dist/src/client/index.js';

const connectionDirectory = process.env.GRAVEYAR_CONNECTION_DIRECTORY;
const client = new GraveyarClient({ connectionDirectory, deadlineMillis: ${PROGRESS_MILLIS} });
let longest = 0;
async function append() {
  for (let revision = 0; ; revision++) {
    const began = performance.now();
    assert.equal((await client.append('${STREAM}', [{ type: 'sent' }])).lastRevision, revision);
    longest = Math.max(longest, Math.round(performance.now() - began));
    await setTimeout(50);
  }
}
async function follow() {
  let next = 0;
  for await (const { revision } of client.subscribe({ stream: '${STREAM}' })) {
    assert.equal(revision, next++);
    if (next % 20 === 0) console.log(next + ' events, longest append ' + longest + ' ms');
  }
}
await Promise.all([append(), follow()]);
`;

/** The phases of one application, in the order of its methods. */
export class Application {
  /** The keys of its Secret at the start. */
  #first: ((key: string) => string) | null = null;

  /** Ends with the deletion of the authority, which the operator notices within a minute. */
  readonly start = async ({ cluster, images: [{ repository, tag }] }: Scene): Promise<void> => {
    const { api } = cluster.node.plane;
    await api.create('/api/v1/namespaces', { metadata: { name: APPLICATION_NAMESPACE } });
    const spec = {
      cluster: { name: STORE, namespace: NAMESPACE },
      grants: [{ actions: ['read', 'append'], streams: 'invoices-*' }],
      tokenLifetimeSeconds: LIFETIME_SECONDS,
    };
    await api.create(USERS, {
      apiVersion: 'graveyar.dev/v1alpha1',
      kind: 'GraveyarUser',
      metadata: { name: NAME },
      spec,
    });
    await cluster.kubectl('wait', ...HERE, '--for=condition=Ready', `graveyaruser/${NAME}`, '--timeout=2m');
    console.log(await cluster.kubectl('get', 'graveyarusers', ...HERE));
    this.#first = await secretOf(cluster, APPLICATION_NAMESPACE, NAME);
    const container = {
      name: NAME,
      image: `${repository}:${tag}`,
      imagePullPolicy: 'Never',
      command: ['node', '--input-type=module', '--eval', PROGRAM],
      env: [{ name: 'GRAVEYAR_CONNECTION_DIRECTORY', value: MOUNT }],
      volumeMounts: [{ name: 'graveyar', mountPath: MOUNT, readOnly: true }],
    };
    const volumes = [{ name: 'graveyar', secret: { secretName: NAME } }];
    const pod = { restartPolicy: 'Never', terminationGracePeriodSeconds: 0, containers: [container], volumes };
    await cluster.until('the pod to be created', () =>
      api.create(PODS, { metadata: { name: NAME }, spec: pod }).then(() => null),
    );
    await goesOn(cluster);
    await deleteAuthority(cluster);
  };

  /** Members that restart after this present certificates of the new authority. */
  readonly trustNewAuthority = async ({ cluster }: Scene): Promise<void> => {
    await cluster.until('the new authority in the Secret of the application', async () =>
      (await this.#newAuthorities(cluster)).length === 0 ? 'it has only the old one' : null,
    );
    await clientOptions(cluster, NAMESPACE);
    const [added = ''] = await this.#newAuthorities(cluster);
    // A change of a pod makes the kubelet update its Secrets now, instead of within 90 s.
    for (const where of [HERE, ['--namespace', NAMESPACE]]) {
      await cluster.kubectl('annotate', ...where, 'pods', '--all', '--overwrite', `example.com/seen=${Date.now()}`);
    }
    await cluster.until('the kubelet to mount it', async () =>
      (await inPod(cluster, 'cat', `${MOUNT}/ca.crt`)).includes(added) ? null : 'the pod has only the old one',
    );
    await goesOn(cluster);
  };

  /** After a rolling upgrade. Neither the first token nor the first authority works any more. */
  readonly end = async ({ cluster, note }: Scene): Promise<void> => {
    const first = defined(this.#first, 'the first Secret');
    const refusal = async (ca: string, token: string): Promise<string> => {
      const options = { tls: { ca: Buffer.from(ca) }, credentials: { token }, connectMillis: 1 };
      using client = new GraveyarClient(cluster.address, options);
      return await client.streamMetadata(STREAM).then(() => 'none', String);
    };
    const ca = (await this.#newAuthorities(cluster)).join('');
    const refused = (what: string, token: string): Promise<void> => {
      const isRefused = async (): Promise<string | null> => {
        const answer = await refusal(ca, token);
        return answer.includes('revoked or expired') ? null : `the refusal is: ${answer}`;
      };
      return cluster.until(what, isRefused, (LIFETIME_SECONDS + 60) * 1000);
    };
    await refused('the first token to expire', first('token'));
    const token = (await secretOf(cluster, APPLICATION_NAMESPACE, NAME))('token');
    assert.match(await refusal(first('ca.crt'), token), /certificate/);
    assert.equal(await refusal(ca, token), 'none');
    note(`appended and delivered without a failure: ${await goesOn(cluster)}`);
    assert.match(await inPod(cluster, 'graveyar', 'read', STREAM, '--limit', '1'), /sent/);
    await cluster.node.plane.api.delete(`/api/v1/namespaces/${APPLICATION_NAMESPACE}`);
    await refused('the token to be revoked with the namespace', token);
  };

  async #newAuthorities(cluster: TestCluster): Promise<string[]> {
    const bundle = (await secretOf(cluster, APPLICATION_NAMESPACE, NAME))('ca.crt');
    const old = defined(this.#first, 'the first Secret')('ca.crt');
    return bundle.split(/(?<=END .*\n)/).filter((one) => !old.includes(one));
  }
}

function inPod(cluster: TestCluster, ...command: readonly string[]): Promise<string> {
  return cluster.kubectl('exec', ...HERE, NAME, '--', ...command);
}

/** Resolves to the last line of the application, once it reports more events. */
async function goesOn(cluster: TestCluster): Promise<string> {
  const log = (lines: number): Promise<string> => cluster.kubectl('logs', ...HERE, NAME, `--tail=${lines}`);
  let before: number | null = null;
  const obstacle = async (): Promise<string | null> => {
    const count = Number.parseInt(await log(1)) || 0;
    before ??= count;
    return count > before ? null : `its log ends with: ${await log(30)}`;
  };
  await cluster.until('the application to append and to receive events', obstacle, PROGRESS_MILLIS);
  return (await log(1)).trim();
}
