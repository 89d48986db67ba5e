/**
 * Tells clients which methods they may use. Clients use this list to choose between equivalent
 * methods, so it must name only what works.
 */
import { SupportedMethods } from '../../wire/gen/bigint/kurrent/v1/serverfeatures.ts';

/** Clients compare it with the version of each feature, and some refuse an unusual one. */
const COMPATIBLE_VERSION = '26.1.0';

const STREAMS = 'event_store.client.streams.streams';
const GROUPS = 'event_store.client.persistent_subscriptions.persistentsubscriptions';
const PROJECTIONS = 'event_store.client.projections.projections';
const SESSIONS = 'kurrentdb.protocol.v2.streams.streamsservice';
/** Persistent subscriptions to a stream, and to the whole store. */
const TARGETS = ['stream', 'all'];

const METHODS: readonly (readonly [service: string, method: string, ...features: string[]])[] = [
  [STREAMS, 'read'],
  [STREAMS, 'append'],
  [STREAMS, 'delete'],
  [STREAMS, 'tombstone'],
  [STREAMS, 'batchappend', 'deadline_duration'],
  [GROUPS, 'create', ...TARGETS],
  [GROUPS, 'update', ...TARGETS],
  [GROUPS, 'delete', ...TARGETS],
  [GROUPS, 'read', ...TARGETS],
  [GROUPS, 'getinfo', ...TARGETS],
  [GROUPS, 'replayparked', ...TARGETS],
  [GROUPS, 'list', ...TARGETS],
  [GROUPS, 'restartsubsystem'],
  [PROJECTIONS, 'create', 'track_emitted_streams'],
  ...['update', 'delete', 'enable', 'disable', 'reset', 'state', 'result', 'statistics', 'restartsubsystem'].map(
    (method) => [PROJECTIONS, method] as const,
  ),
  [SESSIONS, 'appendsession'],
  [SESSIONS, 'appendrecords'],
];

/** The SupportedMethods message. */
export const supportedMethods = SupportedMethods.encode({
  methods: METHODS.map(([serviceName, methodName, ...features]) => ({ serviceName, methodName, features })),
  eventStoreServerVersion: COMPATIBLE_VERSION,
}).finish();
