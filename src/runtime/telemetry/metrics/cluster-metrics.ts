/**
 * Metrics of a cluster member: role, elections, duration of log syncs and of applying, snapshots,
 * disk stalls.
 */
import { Counter, Gauge } from '@prometheus-io/client';
import type { Registry } from '@prometheus-io/client';
import type { ClusterObserver } from '../cluster-observer.ts';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

const ENTRIES_BUCKETS = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024];
const ROLES = ['leader', 'follower', 'candidate', 'learner'] as const;

export function createClusterMetrics(metrics: MetricsRegistry): ClusterObserver {
  const { registry } = metrics;
  const registers = [registry];
  const role = new Gauge({
    name: `${METRIC_PREFIX}raft_role`,
    help: '1 for the current Raft role of this member, 0 for the others.',
    labelNames: ['role'],
    registers,
  });
  const roleChanges = counter('raft_role_changes_total', 'Changes of role, term or leader.');
  const elections = counter('raft_elections_total', 'Elections started by this member.');
  const stalls = counter(
    'disk_stalls_total',
    'Raft ticks during which the disk of the log did not respond for too long.',
  );
  const transfers = new Counter({
    name: `${METRIC_PREFIX}snapshot_transfers_total`,
    help: 'Snapshot transfers, by direction and outcome.',
    labelNames: ['direction', 'outcome'],
    registers,
  });

  function counter(name: string, help: string): Counter {
    return new Counter({ name: METRIC_PREFIX + name, help, registers });
  }

  return {
    roleChanged: (now) => {
      for (const one of ROLES) role.set({ role: one }, one === now ? 1 : 0);
      roleChanges.inc();
    },
    electionStarted: () => {
      elections.inc();
    },
    snapshotTransferred: (direction, outcome) => {
      transfers.inc({ direction, outcome });
    },
    diskStalled: () => {
      stalls.inc();
    },
    ...createEntryMetrics(metrics),
    ...createRefusalMetrics(registry),
    ...createSoundnessMetrics(registry),
    ...createDiskMetrics(registry),
  };
}

/** Metrics of the log's entries on their way to the disk and into the state. */
function createEntryMetrics(metrics: MetricsRegistry): Pick<ClusterObserver, 'logSynced' | 'applied'> {
  const syncSeconds = metrics
    .fastHistogram('log_sync_seconds', 'Time until a write to the Raft log was durable.')
    .add();
  const syncEntries = metrics
    .fastHistogram('log_write_entries', 'Entries in one write to the Raft log.', ENTRIES_BUCKETS)
    .add();
  const applySeconds = metrics
    .fastHistogram(
      'apply_seconds',
      'Time to apply committed entries. It includes up to 50 ms of waiting for more entries to batch.',
    )
    .add();
  const applied = metrics.fastNumber('counter', 'applied_entries_total', 'Applied Raft log entries.').add();
  return {
    logSynced: (millis, entries) => {
      syncSeconds.observe(millis / 1000);
      syncEntries.observe(entries);
    },
    applied: (entries, millis) => {
      applied.value += entries;
      applySeconds.observe(millis / 1000);
    },
  };
}

/** Metrics of what other members or processes sent and this member refused. */
function createRefusalMetrics(registry: Registry): Pick<ClusterObserver, 'messageRefused' | 'connectionRefused'> {
  const registers = [registry];
  const refused = new Counter({
    name: `${METRIC_PREFIX}peer_messages_refused_total`,
    help: 'Rejected messages of other members, by reason. Any value above 0 indicates corruption or a bug.',
    labelNames: ['kind'],
    registers,
  });
  const refusedConnections = new Counter({
    name: `${METRIC_PREFIX}peer_connections_refused_total`,
    help: 'Refused connections on the peer port, by reason: places (too many), tls, protocol or membership.',
    labelNames: ['kind'],
    registers,
  });
  return {
    messageRefused: (kind) => {
      refused.inc({ kind });
    },
    connectionRefused: (kind) => {
      refusedConnections.inc({ kind });
    },
  };
}

/** Metrics of the disk. The free space has no value before the first measurement. */
function createDiskMetrics(registry: Registry): Pick<ClusterObserver, 'diskMeasured'> {
  const registers = [registry];
  const free = new Gauge({
    name: `${METRIC_PREFIX}disk_free_bytes`,
    help: 'Free space on the file system of the data directory.',
    registers,
  });
  const full = new Gauge({
    name: `${METRIC_PREFIX}disk_full`,
    help: '1 while the free space is below the reserve. New events need a majority with free space.',
    registers,
  });
  // A gauge without labels begins at 0. A server on a CQL database never measures.
  free.remove();
  return {
    diskMeasured: (freeBytes, isFull) => {
      free.set(freeBytes);
      full.set(isFull ? 1 : 0);
    },
  };
}

/** Metrics of problems with the data of a member. */
function createSoundnessMetrics(registry: Registry): Pick<ClusterObserver, 'quarantined' | 'damageFound' | 'healed'> {
  const registers = [registry];
  const quarantine = new Gauge({
    name: `${METRIC_PREFIX}quarantined`,
    help: '1 when this member is quarantined and must not serve. The label is the reason.',
    labelNames: ['kind'],
    registers,
  });
  const damage = new Counter({
    name: `${METRIC_PREFIX}damaged_reads_total`,
    help: 'Reads that found corrupt data on disk, or failed.',
    registers,
  });
  const repairs = new Counter({
    name: `${METRIC_PREFIX}repairs_total`,
    help: 'Automatic repairs of quarantined members that this member permitted or completed as leader.',
    labelNames: ['step'],
    registers,
  });
  return {
    healed: (step) => {
      repairs.inc({ step });
    },
    quarantined: (kind) => {
      quarantine.reset();
      quarantine.set({ kind }, 1);
    },
    damageFound: () => {
      damage.inc();
    },
  };
}
