// What a spec adds to the objects of a cluster: settings, variables, volumes, user ids, labels, and
// fields of Services and claims.
import { describe, expect, it } from 'vitest';
import type { ClusterSpecInput } from '../../../../operator/api/cluster-spec.ts';
import type { GraveyarCluster } from '../../../../operator/api/graveyar-cluster.ts';
import { RESERVED_SETTINGS } from '../../../../operator/api/server-config.ts';
import { checkAdditions } from '../../../../operator/resources/additions/check-additions.ts';
import { cqlDeployment } from '../../../../operator/resources/cql-deployment.ts';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import { templateHash } from '../../../../operator/resources/pod-template.ts';
import { certificateHosts } from '../../../../operator/resources/security.ts';
import { peersService, readService, readWriteService } from '../../../../operator/resources/services.ts';
import { sharedObjects } from '../../../../operator/resources/shared-objects.ts';
import { flagOf } from '../../../../src/runtime/config/setting.ts';
import { clusterWith, MINIMAL_CQL } from '../../../support/operator/cluster-specs.ts';
import { podOf, settingsOf, there } from '../../../support/operator/every-cluster.ts';

type Spec = Partial<ClusterSpecInput>;

const MEMBER = 'orders-1';
const secured = (spec: Spec): GraveyarCluster => clusterWith({ security: { mode: 'Required' }, ...spec });

describe.each<[string, Spec]>([
  ['volumes', {}],
  ['a database', { storage: { cql: { ...MINIMAL_CQL, credentialsSecretName: 'user', authoritySecretName: 'ca' } } }],
])('a pod over %s', (_, engine) => {
  const podWith = (spec: Spec) => {
    const cluster = secured({ ...engine, ...spec });
    checkAdditions(cluster);
    const { cql } = cluster.spec.storage;
    const pod = there((cql === undefined ? podOf(cluster, MEMBER) : cqlDeployment(cluster, cql).spec?.template)?.spec);
    return { ...pod, container: there(pod.containers[0]) };
  };

  it('gets settings as flags, each once, with dollars as text', () => {
    const config = { userCalls: 5, logLevel: 'debug', jwtUserClaim: '$(POD_NAME)$$' };
    const { args = [] } = podWith({ config, settings: { workers: 1 } }).container;
    const flags = ['--user-calls=5', '--log-level=debug', '--jwt-user-claim=$$(POD_NAME)$$$$', '--workers=1'];
    expect(args).toEqual(expect.arrayContaining(flags));
    expect(args).not.toContain('--log-level=info');
  });

  it('gets words as earlier images know them, whatever YAML has made of them', () => {
    const { args } = podWith({ config: { web: 'true', logLevel: 'false', jwtUserClaim: 'true' } }).container;
    expect(args).toEqual(expect.arrayContaining(['--web=on', '--log-level=silent', '--jwt-user-claim=true']));
  });

  it('has no flag of the operator that config could override by mistake', () => {
    const tls = { client: { secretName: 'a', clientAuthoritySecretName: 'b', operatorSecretName: 'c' } };
    const modes = (['Preferred', 'Required'] as const).map((mode) => podWith({ tls, security: { mode } }));
    const own = Object.values(RESERVED_SETTINGS).flat().map(flagOf);
    const flags = modes.flatMap(({ container }) => there(container.args).slice(1));
    const free = flags.filter((flag) => !own.includes(flag.replace(/=.*/, '')));
    expect(free.filter((flag) => !/^--(election-timeout|heartbeat-interval|log-\w+|segment-size)=/.test(flag))).toEqual(
      [],
    );
  });

  it('gets variables and volumes, even one that is named like a volume of the operator', () => {
    const env = [{ name: 'TZ', value: 'UTC' }];
    const envFrom = [{ secretRef: { name: 'cloud' } }];
    const volumes = [{ name: 'tmp', secret: { secretName: 'login' } }];
    const pod = podWith({ env, envFrom, volumes, volumeMounts: [{ name: 'tmp', mountPath: '/etc/graveyar/login' }] });
    expect(pod.container.env?.at(-1)).toEqual(env[0]);
    expect(pod.container.envFrom).toEqual([{ secretRef: { name: 'cloud', optional: true } }]);
    expect(pod.container.volumeMounts).toContainEqual({ name: 'extra-tmp', mountPath: '/etc/graveyar/login' });
    expect(pod.volumes).toContainEqual({ name: 'extra-tmp', secret: { secretName: 'login', optional: true } });
  });

  const mountedAt = (mountPath: string): Spec => ({
    volumes: [{ name: 'a', emptyDir: {} }],
    volumeMounts: [{ name: 'a', mountPath }],
  });

  it.each<[Spec, RegExp]>([
    [{ config: { jwtIsuer: 'a' } }, /"jwtIsuer" in spec.config: no such setting; did you mean jwtIssuer/],
    [{ config: { userCalls: 0 } }, /"userCalls" in spec.config: "0" must be a whole number from 1 to 1000000/],
    [{ config: { jwtIssuer: 'https://a.example' } }, /spec.config.jwtIssuer: needs spec.config.jwtAudience/],
    [{ config: { audit: 'appends' }, security: { mode: 'Preferred' } }, /need spec.security.mode Required/],
    [{ config: { electionTimeout: '499ms' } }, /electionTimeout: must be at least 5 times/],
    [{ config: { insecure: 'true' } }, /spec.config.insecure is set by the operator: use spec.security.mode/],
    [
      { config: { archiveTo: '/a' }, backup: { target: 's3://b' } },
      /archiveTo is set by the operator: use spec.backup/,
    ],
    [{ config: { webPort: 4001 } }, /webPort: the ports 4001 and 4002 are taken/],
    [{ config: { webPort: 0 } }, /webPort: a Service needs a fixed port/],
    [{ config: { kurrentPort: 4002 } }, /4002 are taken/],
    [{ env: [{ name: 'POD_NAME', value: 'a' }] }, /spec.env: POD_NAME is set by the operator/],
    [{ volumeMounts: [{ name: 'a', mountPath: '/a' }] }, /spec.volumes has no volume a/],
    [mountedAt('/etc/'), /\/etc\/ overlaps \/etc\/graveyar\//],
    [mountedAt('/app/dist'), /overlaps \/app/],
  ])('is not built from %j', (spec, message) => {
    expect(() => podWith(spec)).toThrow(message);
  });

  it.each<Spec>([{ config: { electionTimeout: '500ms' } }, { config: { archiveTo: '/a' } }, mountedAt('/apple')])(
    'is built from %j',
    (spec) => {
      expect(() => podWith(spec)).not.toThrow();
    },
  );

  it('can leave its ids to the platform, and read its Secrets without a group', () => {
    const { securityContext, volumes = [] } = podWith({ pod: { platformIds: true } });
    expect(Object.keys(there(securityContext))).toEqual(['fsGroupChangePolicy', 'runAsNonRoot', 'seccompProfile']);
    expect(new Set(volumes.flatMap(({ secret }) => secret?.defaultMode ?? []))).toEqual(new Set([0o444]));
  });

  it('can run as another user, who can write the files of the one before', () => {
    const { securityContext } = podWith({ pod: { securityContext: { runAsUser: 1000, runAsGroup: 0 } } });
    expect(securityContext).toMatchObject({ runAsUser: 1000, runAsGroup: 0, fsGroup: 1000, runAsNonRoot: true });
    expect(securityContext?.fsGroupChangePolicy).toBe('Always');
  });
});

it('gives the server its settings for OpenID Connect, the audit and the page', () => {
  const config = { jwtIssuer: 'https://a.example', jwtAudience: 7, audit: 'everything', web: 'on' };
  expect(settingsOf(secured({ config }), MEMBER)).toMatchObject({ ...config, jwtAudience: '7' });
});

it('restarts no member for the order of settings, or for empty additions', () => {
  const hash = (spec: Spec): string => templateHash(secured(spec));
  expect(hash({ config: { web: 'on', userCalls: 1 } })).toBe(hash({ config: { userCalls: 1, web: 'on' } }));
  expect(hash({ config: {}, env: [], volumes: [], inheritedMetadata: {}, pod: { securityContext: {} } })).toBe(
    hash({}),
  );
  expect(hash({ config: { web: 'on' } })).not.toBe(hash({}));
});

describe('labels', () => {
  it('are inherited by every object, and change no selector', () => {
    const inheritedMetadata = { labels: { 'app.kubernetes.io/component': 'ledger' }, annotations: { a: 'b' } };
    const cluster = clusterWith({ inheritedMetadata });
    const set = memberStatefulSet(cluster, MEMBER);
    const { template, volumeClaimTemplates = [], selector } = there(set.spec);
    for (const { metadata } of [...sharedObjects(cluster), set, template, ...volumeClaimTemplates]) {
      expect(metadata).toMatchObject(inheritedMetadata);
    }
    expect(selector).toEqual(memberStatefulSet(clusterWith(), MEMBER).spec?.selector);
  });

  it.each([
    ['images.example:5000/graveyar:1.2.3', '1.2.3'],
    [`graveyar:1@sha256:${'a'.repeat(64)}`, '1'],
    [`graveyar@sha256:${'a'.repeat(64)}`, undefined],
    ['images.example:5000/graveyar', undefined],
    [`graveyar:${'a'.repeat(64)}`, undefined],
  ])('name the version of %s', (reference, version) => {
    const { labels } = podOf(clusterWith({ image: { reference } }), MEMBER).metadata;
    expect(labels?.['app.kubernetes.io/version']).toBe(version);
  });
});

describe('Services', () => {
  it('get the shared fields that their type allows, and their own', () => {
    const ranges = { loadBalancerSourceRanges: ['192.0.2.0/24'] };
    const rw = { type: 'LoadBalancer', nodePort: 30_400, annotations: { b: 'rw' } } as const;
    const cluster = clusterWith({ service: { ...ranges, ipFamilies: ['IPv6'], annotations: { a: '1', b: '2' }, rw } });
    expect(readWriteService(cluster)).toMatchObject({
      metadata: { annotations: { a: '1', b: 'rw' } },
      spec: { ...ranges, type: 'LoadBalancer', ports: [{ nodePort: 30_400 }] },
    });
    expect(readService(cluster).spec).toEqual({ ...readService(clusterWith()).spec, ipFamilies: ['IPv6'] });
    expect(peersService(cluster).spec?.ipFamilies).toEqual(['IPv6']);
  });

  it('leave an empty list of ranges to the platform', () => {
    const cluster = clusterWith({ service: { type: 'LoadBalancer', loadBalancerSourceRanges: [] } });
    expect(readService(cluster).spec).not.toHaveProperty('loadBalancerSourceRanges');
  });

  it('lead to the port for KurrentDB clients', () => {
    const cluster = clusterWith({ config: { kurrentPort: 2113 } });
    expect(readService(cluster).spec?.ports?.[1]).toMatchObject({ port: 2113, targetPort: 'kurrent' });
    expect(podOf(cluster, MEMBER).container.ports?.at(-1)).toMatchObject({ name: 'kurrent', containerPort: 2113 });
  });

  it('lead to the port of the page, while the probes stay at the metrics port', () => {
    const config = { webPort: '4003' };
    const web = { port: 4003, targetPort: 'web' };
    expect(readService(clusterWith({ config })).spec?.ports?.[1]).toMatchObject({ ...web, appProtocol: 'http' });
    expect(readWriteService(secured({ config })).spec?.ports?.[1]).toMatchObject({ ...web, appProtocol: 'https' });
    const { ports, readinessProbe } = podOf(secured({ config }), MEMBER).container;
    expect(ports?.at(-1)).toMatchObject({ name: 'web', containerPort: 4003 });
    expect(readinessProbe?.httpGet?.port).toBe('metrics');
  });

  it('have their names in the cluster domain in certificates', () => {
    expect(certificateHosts(secured({ clusterDomain: 'corp.example' }))).toContain('orders-rw.shop.svc.corp.example');
  });
});
