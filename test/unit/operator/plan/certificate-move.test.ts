// Members move between certificates of different authorities, and can talk to each other at every
// moment of it.
import { describe, expect, it } from 'vitest';
import type { ClusterSpecInput } from '../../../../operator/api/cluster-spec.ts';
import type { GraveyarCluster } from '../../../../operator/api/graveyar-cluster.ts';
import { BUNDLE_BYTES_MAX } from '../../../../operator/api/security.ts';
import type { TlsSecrets, TlsStatus } from '../../../../operator/api/security.ts';
import { plan } from '../../../../operator/plan/plan.ts';
import { CLIENTS_MILLIS, nextTls } from '../../../../operator/plan/certificate-move.ts';
import type { FoundAuthorities, MoveFacts } from '../../../../operator/plan/certificate-move.ts';
import { bundlesOf, tlsOf, wantedSecrets } from '../../../../operator/resources/security.ts';
import { observedScene } from '../../../stress/simulation/operator/scene.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { podOf, settingsOf } from '../../../support/operator/every-cluster.ts';

type Tls = ClusterSpecInput['tls'];

const at = (millis: number): string => new Date(millis).toISOString();
/** Each Secret has an authority of its own, except `renamed`. */
const authorityOf = (name: string): string => `<${name === 'renamed' ? 'a' : name}>`;
const offer = (name: string): FoundAuthorities => ({ authorities: [authorityOf(name)], until: Infinity });
const FOUND = new Map(['orders-tls', 'a', 'b', 'c', 'renamed', 'users'].map((name) => [name, offer(name)]));
const both = (secretName: string): Tls => ({ client: { secretName }, peers: { secretName } });
const names = (name: string): TlsSecrets => ({ client: name, peers: name });
const mutual: Tls = {
  client: { secretName: 'a', clientAuthoritySecretName: 'users', operatorSecretName: 'own' },
  peers: { secretName: 'a' },
};

function clusterOf(tls: Tls, status?: TlsStatus): GraveyarCluster {
  const cluster = clusterWith({ security: { mode: 'Required', hosts: [] }, ...(tls === undefined ? {} : { tls }) });
  return { ...cluster, status: { tls: status ?? { secrets: wantedSecrets(cluster) } } };
}

function next(recorded: TlsStatus | undefined, wanted: TlsSecrets, facts: Partial<MoveFacts> = {}) {
  return nextTls({ recorded, wanted, found: FOUND, isRolledOut: true, now: at(0), ...facts });
}

/** Whether a member or the operator with the first template accepts a member with the second. */
function accepts(one: GraveyarCluster, other: GraveyarCluster): boolean {
  const [own, theirs] = [tlsOf(one), tlsOf(other)];
  return (['client', 'peers'] as const).every((port) =>
    (bundlesOf(one)[port] ?? authorityOf(own[port]?.secretName ?? '')).includes(
      authorityOf(theirs[port]?.secretName ?? ''),
    ),
  );
}

/** The templates that members get, each rolled out before the next. `changes`: by round. */
function templates(from: Tls, changes: ReadonlyMap<number, Tls>): GraveyarCluster[] {
  const all = [clusterOf(from)];
  let tls = from;
  for (let round = 0; round < 8; round++) {
    if (changes.has(round)) tls = changes.get(round);
    const recorded = all.at(-1)?.status?.tls;
    const made = next(recorded, wantedSecrets(clusterOf(tls)), { now: at(round * CLIENTS_MILLIS) });
    all.push(clusterOf(tls, made.tls));
  }
  return all;
}

describe('a move', () => {
  it.each<[string, Tls, [round: number, to: Tls][]]>([
    ['from the certificates of the operator', undefined, [[0, both('a')]]],
    ['to the certificates of the operator', both('a'), [[0, undefined]]],
    ['of one port', undefined, [[0, { client: { secretName: 'a' } }]]],
    ['between two authorities of the user', both('a'), [[0, both('b')]]],
    ['to client certificates', undefined, [[0, mutual]]],
    ['from client certificates', mutual, [[0, undefined]]],
    ...[1, 2].flatMap((round): [string, Tls, [number, Tls][]][] =>
      ['a', 'c'].map((name) => [
        `that turns to ${name} in round ${round}`,
        both('a'),
        [
          [0, both('b')],
          [round, both(name)],
        ],
      ]),
    ),
  ])('%s keeps members and operator connected, and ends', (_, from, changes) => {
    const all = templates(from, new Map(changes));
    for (const [index, after] of all.slice(1).entries()) {
      const before = all[index] ?? after;
      expect([index, accepts(before, after), accepts(after, before)]).toEqual([index, true, true]);
      const isAsked = [before, after].some((one) => tlsOf(one).client?.clientAuthoritySecretName !== undefined);
      if (isAsked) expect(tlsOf(after).client?.operatorSecretName).toBe('own');
    }
    expect(all.at(-1)).toEqual(clusterOf(changes.at(-1)?.[1]));
  });

  const begun = next({ secrets: names('a') }, names('b')).tls;
  const switching = next(begun, names('b'), { now: at(CLIENTS_MILLIS) }).tls;

  it('waits for every pod, and for clients', () => {
    const late = { now: at(CLIENTS_MILLIS), isRolledOut: false };
    expect(next(begun, names('b'), late).tls).toEqual(begun);
    expect(next(begun, names('b'), { now: at(CLIENTS_MILLIS - 1) }).tls).toEqual(begun);
    expect(switching.move?.phase).toBe('Switching');
    expect(next(switching, names('b'), late).tls).toEqual(switching);
    const peers = { client: 'a', peers: 'b' };
    expect(next(next({ secrets: names('a') }, peers).tls, peers).tls.move?.phase).toBe('Switching');
  });

  it('can be taken back while a member fails with the new certificate', () => {
    const back = next(switching, names('a'), { isRolledOut: false }).tls;
    expect(tlsOf(clusterOf(both('a'), back))).toEqual(both('a'));
  });

  it('gives pods the bundles as files', () => {
    const cluster = clusterOf(both('b'), begun);
    const { metadata, spec, container } = podOf(cluster, 'orders-1');
    const { tlsAuthority, peerTlsAuthority } = settingsOf(cluster, 'orders-1');
    const mount = container.volumeMounts?.find(({ name }) => name === 'authorities')?.mountPath;
    const items = spec.volumes?.find(({ name }) => name === 'authorities')?.downwardAPI?.items ?? [];
    for (const file of [tlsAuthority, peerTlsAuthority]) {
      const field = items.find(({ path }) => `${String(mount)}/${path}` === file)?.fieldRef?.fieldPath ?? '';
      expect(metadata.annotations?.[/\['(.*)'\]/.exec(field)?.[1] ?? '']).toBe('<a><b>');
    }
  });

  it.each<[string, string, [string, FoundAuthorities][]]>([
    ['the authority stays', 'renamed', []],
    ['the old Secret is gone', 'b', [['a', { error: 'gone' }]]],
    ['the old certificate has expired', 'b', [['a', { authorities: ['<a>'], until: 0 }]]],
    ['the operator may not read a Secret', 'b', [['b', { error: 'no', isForbidden: true }]]],
  ])('is not needed or possible if %s', (_, to, found) => {
    const made = next({ secrets: names('a') }, names(to), { found: new Map([...FOUND, ...found]) });
    expect(made).toEqual({ tls: { secrets: names(to) }, error: null });
  });

  it.each<[FoundAuthorities, string | null]>([
    [{ error: 'Secret shop/b is missing' }, 'Secret shop/b is missing'],
    [{ authorities: ['x'.repeat(BUNDLE_BYTES_MAX - 3)], until: Infinity }, null],
    [{ authorities: ['x'.repeat(BUNDLE_BYTES_MAX - 2)], until: Infinity }, 'more than 65536 bytes'],
  ])('begins only with a usable Secret (%#)', (b, error) => {
    const made = next({ secrets: names('a') }, names('b'), { found: new Map([...FOUND, ['b', b]]) });
    expect(made.tls.move === undefined).toBe(error !== null);
    expect(made.error).toEqual(error === null ? null : expect.stringContaining(error));
  });

  it('is in the status, which is not settled meanwhile', () => {
    const members = [1, 2, 3].map((number) => ({ number }));
    const { status } = plan(observedScene({ members, observed: { certificates: { status: begun, pending: 'wait' } } }));
    expect(status.tls).toEqual(begun);
    expect(status.conditions?.find(({ type }) => type === 'Progressing')).toMatchObject({ status: 'True' });
  });
});

it('a move that began while the clock was ahead waits only the usual time', () => {
  const begun = next({ secrets: names('a') }, names('b'), { now: at(1000 * CLIENTS_MILLIS) }).tls;
  const corrected = next(begun, names('b')).tls;
  const phaseAt = (millis: number) => next(corrected, names('b'), { now: at(millis) }).tls.move?.phase;
  expect([phaseAt(CLIENTS_MILLIS - 1), phaseAt(CLIENTS_MILLIS)]).toEqual(['Trusting', 'Switching']);
});
