/**
 * A store in a CQL database as the source of a copy. It is only read; servers may be running.
 */
import { newestTail } from '../../storage/cql/log/buckets.ts';
import type { CqlTables } from '../../storage/cql/control-table.ts';
import { copyNoteIn } from '../../storage/cql/copy-claim.ts';
import { CqlReader } from '../../storage/cql/cql-reader.ts';
import { LogPages } from '../../storage/cql/log/log-pages.ts';
import { readProgress } from '../../storage/cql/progress.ts';
import type { Ask } from '../../storage/cql/until-answered.ts';
import { CopyRefused } from './ports.ts';
import type { CopySource } from './ports.ts';

/** Rejects with CopyRefused, and as `ask` does. The caller closes the connection. */
export async function openCqlSource({ control, log, state }: CqlTables, ask: Ask): Promise<CopySource> {
  const record = await ask(() => control.read());
  if (record === null) throw new CopyRefused('the keyspace of the source has no store');
  if (copyNoteIn(record) !== null) throw new CopyRefused('the source is an incomplete copy: complete it first');
  const { clusterId, lineage } = record;
  const { nextPosition: end } = await ask(() => readProgress(state));
  let rewrittenAt = 0;
  const pages = new LogPages(log, ask).watched((at) => {
    rewrittenAt = Math.max(rewrittenAt, at);
  });
  return {
    identity: { clusterId, lineage },
    replica: `the database of lineage ${lineage}`,
    reader: new CqlReader({ pages, table: state, ask }),
    end,
    mayLag: false,
    rewrittenAt: () => rewrittenAt,
    assertStopped: async () => {
      const now = await ask(() => control.read());
      const leader = (await ask(() => control.nodes())).find(({ id }) => id === now?.leader);
      if (leader !== undefined) {
        throw new CopyRefused(
          `the server ${leader.name} leads the source, or did so in the last minute: stop all its servers, or copy with --partial`,
        );
      }
      const next = (await ask(() => newestTail(log, Math.max(0, end - 1))))?.next ?? 0;
      if (next !== end) {
        throw new CopyRefused(
          `the source has ${next} events, but only ${end} were readable: start one of its servers, wait until it is ready, stop it with SIGTERM, and copy again`,
        );
      }
    },
    close: () => Promise.resolve(),
  };
}
