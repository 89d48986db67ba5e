/**
 * `node killed-restore.ts ARCHIVE DIRECTORY EVENTS`: restores, and kills itself with SIGKILL when
 * it has added that many events.
 */
import { systemClock } from '../../../src/lib/clock.ts';
import { openArchive } from '../../../src/backup/open-archive.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import { openDirectoryTarget } from '../../../src/tools/copy/directory-target.ts';
import { restoreStore } from '../../../src/tools/restore/restore-store.ts';

const [from = '', into = '', events = ''] = process.argv.slice(2);
const { signal } = new AbortController();
const target = await openTarget(from, { clock: systemClock, signal, environment: {} });
await restoreStore(
  await openArchive(target, { lineage: null, key: null }),
  (purpose) => openDirectoryTarget(into, purpose),
  {
    moment: null,
    signal,
    groupBytes: 1,
    onProgress: (done) => {
      if (done >= Number(events)) process.kill(process.pid, 'SIGKILL');
    },
  },
);
