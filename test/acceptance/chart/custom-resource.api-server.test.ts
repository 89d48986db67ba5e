// The GraveyarCluster resource in a real API server: both sides of every validation rule, the
// defaults, the output of kubectl, and the scale subresource.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { customResourceDefinition } from '../../../operator/api/custom-resource-definition.ts';
import { parseGraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { clusterSelectorText } from '../../../operator/resources/names.ts';
import { FULL_SPEC } from '../../tooling/charts/chart-values.ts';
import { clusterWith, MINIMAL_CQL, MINIMAL_SPEC } from '../../support/operator/cluster-specs.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also builds the API server. */
const BUILD_MILLIS = 45 * 60_000;
const CLUSTERS = '/apis/graveyar.dev/v1alpha1/namespaces/default/graveyarclusters';
const FULL = { ...FULL_SPEC, image: MINIMAL_SPEC.image };

let plane: ControlPlane;

beforeAll(async () => {
  plane = await startControlPlane();
  await plane.api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', customResourceDefinition());
  await plane.established('graveyarclusters.graveyar.dev');
}, BUILD_MILLIS);

afterAll(() => plane.stop());

function object(spec: object, name = 'orders'): object {
  return {
    apiVersion: 'graveyar.dev/v1alpha1',
    kind: 'GraveyarCluster',
    metadata: { name, namespace: 'default' },
    spec,
  };
}

/** Resolves if the API server accepts the object. Creates nothing. */
async function accept(spec: object, name?: string): Promise<void> {
  await plane.api.create(`${CLUSTERS}?dryRun=All&fieldValidation=Strict`, object(spec, name));
}

/** Resolves if the API server accepts a change of the spec from `before` to `after`. */
async function change(before: object, after: object): Promise<void> {
  await plane.api.delete(`${CLUSTERS}/changing`);
  await plane.api.create(CLUSTERS, object(before, 'changing'));
  await plane.kubectl(
    ['replace', '--dry-run=server', '--validate=strict', '-f', '-'],
    JSON.stringify(object(after, 'changing')),
  );
}

const minimal = (spec: object): object => ({ ...MINIMAL_SPEC, ...spec });
const withStorage = (storage: object): object => minimal({ storage: { size: '1Gi', ...storage } });
const withCql = (cql: object = {}, spec: object = {}): object =>
  minimal({ storage: { cql: { ...MINIMAL_CQL, ...cql } }, ...spec });
const withSettings = (settings: object): object => minimal({ settings });
const labels = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`example.com/l${at}`, 'x']));

describe('a new cluster', () => {
  it.each<[what: string, spec: object, name?: string]>([
    ['with the minimal spec', MINIMAL_SPEC],
    ['with all fields', FULL],
    ['with 1 member', minimal({ replicas: 1 })],
    ['with 3 members', minimal({ replicas: 3 })],
    ['with 5 members', minimal({ replicas: 5 })],
    ['with 64 servers over a database', withCql({}, { replicas: 64 })],
    ['with a name of 40 characters', MINIMAL_SPEC, 'a'.repeat(40)],
    ['with digits and dashes in its name', MINIMAL_SPEC, 'a-1-b2'],
    ['with a maximum of the storage size itself', withStorage({ sizeMax: '1024Mi' })],
    ['with a fractional storage size', withStorage({ size: '1.5Gi' })],
    [
      'with a heartbeat interval of a fifth of the election timeout',
      withSettings({ electionTimeoutMillis: 500, heartbeatIntervalMillis: 100 }),
    ],
    ['with a log of one segment', withSettings({ logSize: '1Gi', segmentSize: '1Gi' })],
    ['with the largest log', withSettings({ logSize: '64Gi', segmentSize: '1Gi' })],
    ['without reclaiming, and without a reserve', withSettings({ reclaimRate: '0', diskReserve: '0' })],
    ['with the largest rate and reserve', withSettings({ reclaimRate: '64Gi', diskReserve: '1024Gi' })],
    ['with an additional label', minimal({ pod: { labels: { team: 'shop' } } })],
    ['with 64 labels', minimal({ pod: { labels: labels(64) } })],
    ['with TLS for clients', minimal({ tls: { client: { secretName: 'a' } } })],
    [
      'with client certificates',
      minimal({ tls: { client: { secretName: 'a', clientAuthoritySecretName: 'b', operatorSecretName: 'c' } } }),
    ],
    ['with resources as numbers', minimal({ resources: { requests: { cpu: 2 }, limits: { memory: '1Gi' } } })],
  ])('is accepted %s', async (_, spec, name) => {
    await expect(accept(spec, name)).resolves.toBeUndefined();
  });

  it.each<[what: string, spec: object, message: RegExp, name?: string]>([
    ['with 2 members', minimal({ replicas: 2 }), /spec\.replicas.*must be 1, 3 or 5/],
    ['with 4 members', minimal({ replicas: 4 }), /spec\.replicas.*must be 1, 3 or 5/],
    ['with 0 members', minimal({ replicas: 0 }), /spec\.replicas.*greater than or equal to 1/],
    ['with 7 members', minimal({ replicas: 7 }), /spec\.replicas.*must be 1, 3 or 5/],
    ['with 65 servers over a database', withCql({}, { replicas: 65 }), /less than or equal to 64/],
    ['with volumes and a database', withStorage({ cql: MINIMAL_CQL }), /must have either size/],
    ['with neither volumes nor a database', minimal({ storage: {} }), /must have either size/],
    ['with a database and copied volumes', withCql({}, { bootstrap: { fromVolumes: ['a'] } }), /cannot be combined/],
    [
      'with a database and a restore',
      withCql({}, { bootstrap: { fromBackup: { target: 's3://b' } } }),
      /backup restore/,
    ],
    ['with an empty bootstrap', minimal({ bootstrap: {} }), /either fromVolumes or fromBackup/],
    [
      'with copied volumes and a restore',
      minimal({ bootstrap: { fromVolumes: ['a'], fromBackup: { target: 's3://b' } } }),
      /either fromVolumes or fromBackup/,
    ],
    ['with a contact point without a port', withCql({ contactPoints: ['db'] }), /contactPoints.*should match/],
    ['without an image', { storage: { size: '1Gi' } }, /spec\.image: Required value/],
    ['without storage', { image: MINIMAL_SPEC.image }, /spec\.storage: Required value/],
    ['with a name of 41 characters', MINIMAL_SPEC, /metadata\.name must have at most 40 characters/, 'a'.repeat(41)],
    ['with a name that starts with a digit', MINIMAL_SPEC, /metadata\.name must start with a letter/, '1a'],
    ['with a dot in its name', MINIMAL_SPEC, /metadata\.name must start with a letter/, 'a.b'],
    ['with a maximum below the storage size', withStorage({ sizeMax: '1023Mi' }), /at least storage.size/],
    ['with a storage size of 0', withStorage({ size: '0' }), /must be more than 0/],
    ['with a storage size that is no quantity', withStorage({ size: 'much' }), /spec\.storage\.size.*should match/],
    ['with a negative storage size', withStorage({ size: '-1Gi' }), /spec\.storage\.size.*should match/],
    [
      'with a heartbeat interval that is too long',
      withSettings({ electionTimeoutMillis: 499, heartbeatIntervalMillis: 100 }),
      /electionTimeoutMillis must be at least 5 times heartbeatIntervalMillis/,
    ],
    ['with a log smaller than its segments', withSettings({ logSize: '32Mi' }), /logSize must be at least segmentSize/],
    ['with a log that is too large', withSettings({ logSize: '65Gi' }), /logSize must be at most 64Gi/],
    [
      'with segments that are too large',
      withSettings({ logSize: '4Gi', segmentSize: '2Gi' }),
      /segmentSize must be at most 1Gi/,
    ],
    ['with a rate that is too large', withSettings({ reclaimRate: '65Gi' }), /reclaimRate must be at most 64Gi/],
    ['with a reserve that is too large', withSettings({ diskReserve: '1025Gi' }), /diskReserve must be at most 1024Gi/],
    ['with a log size in decimal units', withSettings({ logSize: '64M' }), /logSize.*should match/],
    [
      'with a label of the operator',
      minimal({ pod: { labels: { 'graveyar.dev/role': 'leader' } } }),
      /are set by the operator/,
    ],
    [
      'with a label of app.kubernetes.io/',
      minimal({ pod: { labels: { 'app.kubernetes.io/name': 'mine' } } }),
      /are set by the operator/,
    ],
    [
      'with an annotation of the operator',
      minimal({ pod: { annotations: { 'graveyar.dev/template-hash': '0' } } }),
      /are set by the operator/,
    ],
    ['with negative resources', minimal({ resources: { requests: { cpu: -1 } } }), /cpu.*greater than or equal to 0/],
    ['with 65 labels', minimal({ pod: { labels: labels(65) } }), /must have at most 64 items/],
    [
      'with an authority for clients but no certificate for the operator',
      minimal({ tls: { client: { secretName: 'a', clientAuthoritySecretName: 'b' } } }),
      /must be set together/,
    ],
    [
      'with a certificate for the operator but no authority for clients',
      minimal({ tls: { client: { secretName: 'a', operatorSecretName: 'b' } } }),
      /must be set together/,
    ],
    ['with a field that does not exist', minimal({ replica: 3 }), /unknown field \\?"spec\.replica\\?"/],
    [
      'with a misspelled field in an affinity',
      minimal({ scheduling: { affinity: { podAntiAfinity: {} } } }),
      /unknown field \\?"spec\.scheduling\.affinity\.podAntiAfinity\\?"/,
    ],
  ])('is rejected %s', async (_, spec, message, name) => {
    await expect(accept(spec, name)).rejects.toThrow(message);
  });

  it('gets the same defaults as in the operator', async () => {
    const { security: _, ...given } = MINIMAL_SPEC;
    const made = await plane.api.create(CLUSTERS, object(given, 'filled'));
    const { spec } = clusterWith({ security: { mode: 'Required' } });
    expect((made as unknown as { spec: object }).spec).toEqual(spec);
    expect(parseGraveyarCluster(made).spec).toEqual(spec);
  });

  it('keeps all fields', async () => {
    const made = await plane.api.create(`${CLUSTERS}?dryRun=All`, object(FULL));
    expect((made as unknown as { spec: object }).spec).toMatchObject(FULL);
  });
});

describe('a change', () => {
  const fast = withStorage({ storageClassName: 'fast' });
  const tls = (part: object): object => minimal({ tls: part });
  const mode = (name: string, more: object = {}): object => minimal({ security: { mode: name }, ...more });
  const given = { tls: { client: { secretName: 'a' }, peers: { secretName: 'a' } } };

  it.each<[what: string, before: object, after: object]>([
    ['of the number of members', minimal({ replicas: 1 }), minimal({ replicas: 5 })],
    ['to more storage', withStorage({}), withStorage({ size: '2Gi' })],
    ['to less storage, before a volume has reached the size', withStorage({}), withStorage({ size: '1Mi' })],
    ['to another notation of the same storage size', withStorage({}), withStorage({ size: '1024Mi' })],
    ['of whenDeleted', withStorage({}), withStorage({ whenDeleted: 'Delete' })],
    ['to another storage class', fast, withStorage({ storageClassName: 'slow' })],
    ['that removes the storage class', fast, withStorage({})],
    ['of the way to a database', withCql(), withCql({ contactPoints: ['[::1]:9142'], datacenter: 'dc2' })],
    ['of settings', withSettings({}), withSettings({ logLevel: 'debug' })],
    ['of the name of a Secret', tls({ client: { secretName: 'a' } }), tls({ client: { secretName: 'b' } })],
    ['that begins to turn on security', MINIMAL_SPEC, mode('Preferred')],
    ['that turns off security while it hibernates', mode('Required'), minimal({ hibernate: true })],
    ['that begins to turn on security, with certificates', MINIMAL_SPEC, mode('Preferred', given)],
    ['from the certificates of the operator', mode('Required'), mode('Required', given)],
    ['to the certificates of the operator', mode('Required', given), mode('Required')],
    ['that begins to turn off security', mode('Required'), mode('Preferred')],
    ['that turns on authentication where TLS is on', minimal(given), mode('Required', given)],
    [
      'that adds client certificates',
      tls({ client: { secretName: 'a' } }),
      tls({ client: { secretName: 'a', clientAuthoritySecretName: 'b', operatorSecretName: 'c' } }),
    ],
  ])('%s is accepted', async (_, before, after) => {
    await expect(change(before, after)).resolves.toBeUndefined();
  });

  it.each<[what: string, before: object, after: object, message: RegExp]>([
    ['from volumes to a database', MINIMAL_SPEC, withCql(), /engine cannot be changed/],
    ['from a database to volumes', withCql(), MINIMAL_SPEC, /engine cannot be changed/],
    ['to another keyspace', withCql(), withCql({ keyspace: 'other' }), /keyspace is immutable/],
    ['to a local majority', withCql(), withCql({ consistency: 'LocalQuorum' }), /different majorities/],
    [
      'to the majority of another data centre',
      withCql({ consistency: 'LocalQuorum' }),
      withCql({ consistency: 'LocalQuorum', datacenter: 'dc2' }),
      /different majorities/,
    ],
    [
      'that turns on TLS for clients',
      MINIMAL_SPEC,
      tls({ client: { secretName: 'a' } }),
      /tls cannot be added or removed later/,
    ],
    [
      'that turns on TLS between members',
      tls({ client: { secretName: 'a' } }),
      tls({ client: { secretName: 'a' }, peers: { secretName: 'b' } }),
      /tls cannot be added or removed later/,
    ],
    ['that turns off TLS', tls({ peers: { secretName: 'a' } }), MINIMAL_SPEC, /tls cannot be added or removed later/],
    ['that turns on security at once', MINIMAL_SPEC, mode('Required'), /from Disabled to Required at once/],
    ['that turns off security at once', mode('Required'), MINIMAL_SPEC, /from Required to Disabled at once/],
    ['that requires security too early', mode('Preferred'), mode('Required'), /wait until status\.security/],
    ['to an even number of members', minimal({ replicas: 3 }), minimal({ replicas: 2 }), /must be 1, 3 or 5/],
  ])('%s is rejected', async (_, before, after, message) => {
    await expect(change(before, after)).rejects.toThrow(message);
  });
});

describe('a change of bootstrap', () => {
  const path = `${CLUSTERS}/changing`;
  const [a, b] = [{ fromVolumes: ['a'] }, { fromVolumes: ['b'] }];
  const backup = (more: object = {}): object => ({ fromBackup: { target: 's3://b', ...more } });
  const forking = (bootstrap: object): object => ({ forkMember: 'changing-1', bootstrap });
  const failing = { ...forking(backup()), restoreFailed: true };
  const created = (bootstrap: object): object => ({ clusterId: 'c', bootstrap });

  it.each<
    [what: string, before: object | undefined, status: object, after: object | undefined, refusal: RegExp | null]
  >([
    ['corrects it before it has begun', a, {}, b, null],
    ['removes it before it has begun', a, {}, undefined, null],
    [
      'corrects the credentials of a restore',
      backup(),
      forking(backup()),
      backup({ credentialsSecretName: 's' }),
      null,
    ],
    ['removes it afterwards', a, created(a), undefined, null],
    ['brings it back in a rollback', undefined, created(a), a, null],
    ['adds it', undefined, {}, a, /cannot be added later/],
    ['names other volumes meanwhile', a, forking(a), b, /bootstrap is immutable/],
    [
      'names another time meanwhile',
      backup(),
      forking(backup()),
      backup({ time: '2026-03-01T09:14:00Z' }),
      /is immutable/,
    ],
    ['corrects a failed restore', backup(), failing, backup({ target: 's3://other', lineage: 'a' }), null],
    ['names volumes for a failed restore', backup(), failing, a, /is immutable/],
    ['names a backup afterwards', undefined, created(a), backup(), /bootstrap is immutable/],
    ['removes it meanwhile', a, forking(a), undefined, /cannot be removed/],
    ['removes it before the status records it', a, { clusterId: 'c' }, undefined, /cannot be removed/],
  ])('that %s', async (_, before, status, after, refusal) => {
    await plane.api.delete(path);
    await plane.api.create(CLUSTERS, object(minimal({ bootstrap: before }), 'changing'));
    await plane.api.patch(`${path}/status`, { status });
    const replaced = plane.kubectl(
      ['replace', '-f', '-'],
      JSON.stringify(object(minimal({ bootstrap: after }), 'changing')),
    );
    await (refusal === null
      ? expect(replaced).resolves.toContain('replaced')
      : expect(replaced).rejects.toThrow(refusal));
  });
});

describe('the status', () => {
  const path = `${CLUSTERS}/lived`;
  const bootstrapMember = { name: 'lived-1', id: '17' };

  beforeAll(async () => {
    await plane.api.create(CLUSTERS, object(minimal({ replicas: 3 }), 'lived'));
  });

  it('and the spec are written separately', async () => {
    await plane.api.patch(path, { status: { leader: 'nobody' } });
    expect(await plane.api.find(path)).toHaveProperty('status', { observedGeneration: 0 });
    const before = parseGraveyarCluster(await plane.api.find(path));
    const status = { clusterId: 'c-1', bootstrapMember, formed: true };
    await plane.api.patch(`${path}/status`, { spec: { replicas: 5 }, status });
    const after = parseGraveyarCluster(await plane.api.find(path));
    expect(after.spec.replicas).toBe(3);
    expect(after.metadata.generation).toBe(before.metadata.generation);
    expect(after.status).toEqual({ ...status, observedGeneration: 0 });
  });

  it.each<[what: string, status: object | null, message: RegExp]>([
    ['another cluster id', { clusterId: 'c-2' }, /clusterId is immutable/],
    ['no cluster id', { clusterId: null }, /clusterId is immutable/],
    ['another bootstrapMember', { bootstrapMember: { id: '18' } }, /bootstrapMember is immutable/],
    ['no bootstrapMember', { bootstrapMember: null }, /bootstrapMember is immutable/],
    ['that the cluster was never formed', { formed: null }, /formed is immutable/],
    ['nothing', null, /is immutable/],
    [
      'an id that is a number',
      { members: [{ name: 'lived-1', id: 17, role: 'leader', healthy: true }] },
      /id.*must be of type string/,
    ],
    [
      'two members with the same id',
      { members: ['a', 'b'].map((name) => ({ name, id: '1', role: 'voter', healthy: true })) },
      /Duplicate value/,
    ],
  ])('rejects %s', async (_, status, message) => {
    await expect(plane.api.patch(`${path}/status`, { status })).rejects.toThrow(message);
  });

  it('keeps the storage size from being set below the size of a volume', async () => {
    const resize = (size: string): Promise<unknown> => plane.api.patch(path, { spec: { storage: { size } } });
    await resize('10Ti');
    await plane.api.patch(`${path}/status`, { status: { volumeSize: '1Gi' } });
    await expect(resize('1023Mi')).rejects.toThrow(
      /spec.storage.size cannot become 1023Mi: a volume has reached 1Gi, and volumes never shrink/,
    );
    await expect(resize('2Gi')).resolves.toBeDefined();
    await expect(resize('1024Mi')).resolves.toBeDefined();
    // A size that is already too small does not block other changes.
    await plane.api.patch(`${path}/status`, { status: { volumeSize: '5Gi' } });
    await expect(plane.api.patch(path, { spec: { settings: { logLevel: 'debug' } } })).resolves.toBeDefined();
  });

  it('allows requiring security once all members prefer it', async () => {
    await plane.api.create(CLUSTERS, object(minimal({ security: { mode: 'Preferred' } }), 'secured'));
    await plane.api.patch(`${CLUSTERS}/secured/status`, { status: { security: 'Preferred' } });
    await plane.api.patch(`${CLUSTERS}/secured`, { spec: { security: { mode: 'Required' } } });
    await expect(
      plane.api.patch(`${CLUSTERS}/secured`, { spec: { security: { mode: 'Disabled' } } }),
    ).resolves.toBeDefined();
  });

  it('is shown by kubectl', async () => {
    const now = new Date().toISOString().replace(/\.\d+Z$/, 'Z');
    const condition = (type: string, status: string, reason: string) => ({
      type,
      status,
      reason,
      message: '',
      lastTransitionTime: now,
    });
    // kubectl ignores conditions of older generations.
    const { generation } = parseGraveyarCluster(await plane.api.find(path)).metadata;
    await plane.api.patch(`${path}/status`, {
      status: {
        observedGeneration: generation,
        leader: 'lived-2',
        replicas: 3,
        readyReplicas: 2,
        selector: clusterSelectorText('lived'),
        members: [
          {
            name: 'lived-2',
            id: '9007199254740991',
            role: 'leader',
            healthy: true,
            matchIndex: Number.MAX_SAFE_INTEGER,
          },
        ],
        conditions: [
          condition('Available', 'True', 'Serving'),
          condition('Ready', 'False', 'RollingUpdate'),
          condition('Degraded', 'True', 'MemberUnhealthy'),
        ],
      },
    });
    const columns = async (...flags: string[]): Promise<string[][]> =>
      (await plane.kubectl(['get', 'gyc', 'lived', ...flags]))
        .trim()
        .split('\n')
        .map((line) => line.split(/ {2,}/));
    expect(await columns()).toEqual([
      [
        'NAME',
        'MEMBERS',
        'READY',
        'LEADER',
        'AVAILABLE',
        'STATUS',
        'ARCHIVING',
        'RESTORABLE-FROM',
        'RESTORABLE-TO',
        'DEGRADED',
        'AGE',
      ],
      [
        'lived',
        '3',
        '2',
        'lived-2',
        'True',
        'RollingUpdate',
        'MemberUnhealthy',
        expect.stringMatching(/^\d+[sm]/) as string,
      ],
    ]);
    expect((await columns('-o', 'wide'))[1]).toEqual([
      'lived',
      '3',
      '2',
      'lived-2',
      'True',
      'RollingUpdate',
      'MemberUnhealthy',
      'graveyar_db:1',
      'c-1',
      expect.stringMatching(/^\d+[sm]/) as string,
    ]);
  });

  it('works with kubectl wait', async () => {
    await expect(plane.kubectl(['wait', '--for=condition=Available', 'gyc/lived', '--timeout=5s'])).resolves.toContain(
      'condition met',
    );
  });
});

describe('scaling', () => {
  it('works with the scale subresource, to valid sizes only', async () => {
    await plane.api.create(CLUSTERS, object(minimal({ replicas: 3 }), 'scaled'));
    await plane.api.patch(`${CLUSTERS}/scaled/status`, {
      status: { replicas: 3, selector: clusterSelectorText('scaled') },
    });
    expect(await plane.api.find(`${CLUSTERS}/scaled/scale`)).toMatchObject({
      spec: { replicas: 3 },
      status: { replicas: 3, selector: 'app.kubernetes.io/name=graveyar-db,graveyar.dev/cluster=scaled' },
    });
    await plane.kubectl(['scale', 'gyc/scaled', '--replicas=5']);
    expect(parseGraveyarCluster(await plane.api.find(`${CLUSTERS}/scaled`)).spec.replicas).toBe(5);
    await expect(plane.kubectl(['scale', 'gyc/scaled', '--replicas=4'])).rejects.toThrow(/must be 1, 3 or 5/);
  });
});

describe('kubectl explain', () => {
  it('describes the fields', async () => {
    expect(await plane.kubectl(['explain', 'gyc.spec.storage.size'])).toContain('never shrink');
  });
});
