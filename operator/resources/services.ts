/**
 * The Services of a cluster: one for the leader, one for all ready members, and the headless one
 * that gives each member a DNS name.
 */
import type { V1Service, V1ServicePort, V1ServiceSpec } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { TYPES_WITH_FIELD } from '../api/object-templates.ts';
import { mergeMetadata } from './additions/inherited-metadata.ts';
import { extraPortsOf } from './additions/pod-additions.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built, Plain } from './built-object.ts';
import {
  clusterSelector,
  LABEL,
  LEADER_ROLE,
  peersServiceName,
  PORTS,
  readServiceName,
  readWriteServiceName,
} from './names.ts';
import { tlsOf } from './security.ts';

/**
 * `<cluster>-rw` selects the pod with the leader's label. Over a database, no pod has it: the
 * Service selects all ready servers, which forward appends.
 */
export function readWriteService(cluster: GraveyarCluster): Built<V1Service> {
  const { name } = cluster.metadata;
  const role = cluster.spec.storage.cql === undefined ? { [LABEL.role]: LEADER_ROLE } : {};
  const selector = { ...clusterSelector(name), ...role };
  return clientService(cluster, readWriteServiceName(name), 'rw', selector);
}

/** `<cluster>-r` selects every ready member, including the leader. */
export function readService(cluster: GraveyarCluster): Built<V1Service> {
  const { name } = cluster.metadata;
  return clientService(cluster, readServiceName(name), 'r', clusterSelector(name));
}

/**
 * `<cluster>-peers` publishes members before they are ready, as they must find each other to become
 * ready.
 */
export function peersService(cluster: GraveyarCluster): Built<V1Service> {
  const { ipFamilyPolicy, ipFamilies } = cluster.spec.service;
  const { name } = cluster.metadata;
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: ownedMetadata(cluster.metadata, peersServiceName(name), { labels: { [LABEL.service]: 'peers' } }),
    spec: {
      type: 'ClusterIP',
      clusterIP: 'None',
      ...accepted('ClusterIP', { ipFamilyPolicy, ipFamilies }),
      publishNotReadyAddresses: true,
      selector: clusterSelector(name),
      ports: [
        grpcPort(cluster),
        port('metrics'),
        // A service mesh must not parse the protocol between members.
        ...(cluster.spec.storage.cql === undefined ? [{ ...port('peers'), appProtocol: 'tcp' }] : []),
      ],
    },
  };
}

function clientService(
  cluster: GraveyarCluster,
  name: string,
  service: 'rw' | 'r',
  selector: Record<string, string>,
): Built<V1Service> {
  const { rw, r, ...both } = cluster.spec.service;
  const own = (service === 'rw' ? rw : r) ?? {};
  const { type, labels, annotations, nodePort, ...fields } = { ...both, ...own };
  const metadata = mergeMetadata(both, { labels: { ...labels, [LABEL.service]: service }, annotations });
  const grpc = grpcPort(cluster);
  const extra = extraPortsOf(cluster).map((one) => {
    const isPlainHttp = one.name === 'web' && tlsOf(cluster).client === undefined;
    return { ...grpc, ...one, targetPort: one.name, ...(isPlainHttp ? { appProtocol: 'http' } : {}) };
  });
  const ports = [{ ...grpc, ...(nodePort === undefined ? {} : { nodePort }) }, ...extra];
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: ownedMetadata(cluster.metadata, name, metadata),
    spec: { ...accepted(type, fields), type, selector, ports },
  };
}

/**
 * Returns the fields that a Service of this type can have. An empty list is left out: the operator
 * would own it, and empty it whenever the platform fills it.
 */
function accepted(type: string, fields: Readonly<Record<string, unknown>>): Plain<V1ServiceSpec> {
  const isGiven = (value: unknown): boolean => (Array.isArray(value) ? value.length > 0 : value !== undefined);
  return Object.fromEntries(
    Object.entries(fields).filter(
      ([field, value]) => isGiven(value) && (TYPES_WITH_FIELD[field]?.includes(type) ?? true),
    ),
  );
}

function grpcPort(cluster: GraveyarCluster): Plain<V1ServicePort> {
  return { ...port('grpc'), appProtocol: tlsOf(cluster).client === undefined ? 'kubernetes.io/h2c' : 'https' };
}

function port(name: keyof typeof PORTS): Plain<V1ServicePort> {
  return { name, port: PORTS[name], targetPort: name, protocol: 'TCP' };
}
