/**
 * Assembles what a server offers for backups: reads of its records, the watch over the continuous
 * archive with its metrics, and the archiver if the server has a target.
 */
import { resolve } from 'node:path';
import type { Settings } from '../runtime/config/settings.ts';
import type { ArchiveSettings } from '../domain/removal/archive-checkpoint.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { ArchiveWatch } from '../jobs/archive/archive-watch.ts';
import { startArchiver } from '../jobs/archive/archiver.ts';
import { ErasureReads } from '../jobs/archive/erasure-reads.ts';
import type { Clock } from '../lib/clock.ts';
import { errorMessage } from '../lib/error-message.ts';
import type { Contact } from '../pipeline/contact.ts';
import type { ComposedPipeline } from '../pipeline/create-pipeline.ts';
import { createRecordReads } from '../pipeline/read/read-records.ts';
import { storeTime } from '../pipeline/store-time.ts';
import type { Backups } from '../storage/ports/backups.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import { meterReads } from '../storage/metered-store.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { createArchiveMetrics } from '../runtime/telemetry/metrics/archive-metrics.ts';
import type { MetricsRegistry } from '../runtime/telemetry/metrics/metrics-registry.ts';
import { readKeyFile } from '../backup/format/encryption.ts';
import { openTarget, parseTarget } from '../backup/targets/open-target.ts';
import { urlOf } from '../backup/targets/target.ts';
import type { MemoryAccounts } from './resources/memory-accounts.ts';
import type { MemoryPlan } from './resources/memory-plan.ts';

/** How long a backup waits until this member has caught up. */
const CATCH_UP_MILLIS = 10_000;

/** The parts of a server that backups need. */
export interface BackupParts {
  readonly node: ReplicatedNode;
  readonly pipeline: ComposedPipeline;
  readonly contact: Contact;
  readonly memory: MemoryPlan;
  readonly accounts: MemoryAccounts;
  readonly registry: MetricsRegistry;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** The backups of a running server. */
export interface ServedBackups extends Backups {
  /**
   * Archives the remaining events, within a short time limit. Call it before leadership is
   * transferred.
   */
  readonly stop: () => Promise<void>;
}

/** Starts the watch, and the archiver. */
export function openBackups(settings: Settings, parts: BackupParts): ServedBackups {
  const { node, pipeline, contact, memory, accounts, registry, clock, logger, environment } = parts;
  const { archiveTo: url, archiveKeyFile: keyFile } = settings;
  const own = archiveSettingsOf(settings);
  const common = { store: node.store, pipeline, leadership: node.admin, clock, logger };
  const watch = new ArchiveWatch({ ...common, own, overrun: () => node.overrun ?? null });
  createArchiveMetrics(registry, () => watch.status());
  // The key may lie on the mount of the archive. If that hangs, all attempts share one thread.
  let reading: Promise<Uint8Array> | null = null;
  const readKey = (path: string): Promise<Uint8Array> =>
    (reading ??= readKeyFile(path).finally(() => (reading = null)));
  const archiver =
    own === null || url === null
      ? null
      : startArchiver({
          ...common,
          own,
          memoryBytes: memory.archive,
          onCurrent: (time) => watch.noteCurrent(time),
          openTarget: (signal) => openTarget(url, { clock, signal, environment }),
          readKey: async () => (keyFile === null ? null : readKey(keyFile)),
        });
  const reads = archiver && new ErasureReads({ clock, logger, opened: async () => (await archiver.current()).archive });
  const metered = meterReads(node.store, accounts.responses, clock);
  return {
    records: createRecordReads({ store: metered, clock, contact, waitMillis: CATCH_UP_MILLIS }, (signal) =>
      storeTime(common, signal),
    ),
    archive: () => watch.status(),
    erasure: async (position, signal) => {
      const status = await watch.erasure(position);
      return status === null || reads === null ? status : reads.withLineages(status, signal);
    },
    archived: reads?.archived.bind(reads),
    stop: async () => {
      watch.stop();
      await archiver?.stop();
    },
  };
}

/** Returns null if `--archive-to` is not set. Throws a CommandFailure if it is no valid target. */
export function archiveSettingsOf({ archiveTo, archiveKeep: keepMillis }: Settings): ArchiveSettings | null {
  if (archiveTo === null) return null;
  try {
    const place = parseTarget(archiveTo);
    return { target: place.kind === 'directory' ? resolve(place.path) : urlOf(place), keepMillis };
  } catch (error) {
    throw new CommandFailure(`--archive-to: ${errorMessage(error)}`, EXIT.usage, { cause: error });
  }
}
