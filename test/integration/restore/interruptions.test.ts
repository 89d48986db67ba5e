// Each command that moves a store is interrupted at each of its operations. What it leaves is
// refused or whole, and running it again completes it.
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import { defined } from '../../../src/lib/assert.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { readForks } from '../../../src/pipeline/check-store-identity.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import { DataDirectory } from '../../../src/storage/files/directory/data-directory.ts';
import { keepDiscarded } from '../../../src/storage/files/directory/discarded-data.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { BackupError } from '../../../src/backup/backup-error.ts';
import { createBackup } from '../../../src/backup/create-backup.ts';
import { resolveRestorePoint } from '../../../src/backup/restore-points.ts';
import { openArchive } from '../../../src/backup/open-archive.ts';
import { readArchive } from '../../../src/backup/read-archive.ts';
import type { BackupTarget } from '../../../src/backup/targets/target.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { mergeFiles } from '../../../src/backup/maintenance/merge-files.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { archived, dataIn, History, itemsOf, SECOND, SHOP, storedIn } from '../../support/backup/histories.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';
import { interruptEach, UNDISTURBED } from '../../support/disk/interruptions.ts';
import type { Step } from '../../support/disk/interruptions.ts';
import { logsIn } from '../../support/disk/two-logs.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { restoreInMemory } from '../../support/restore/archived-store.ts';
import { StoreWriter } from '../../support/store/store-writer.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(directory.remove);
const SOURCE = `${directory.path}/source`;
const ARCHIVE = `${directory.path}/archive`;
const NEW = `${directory.path}/new`;
const restoreFrom = (from: string): string[] => ['backup', 'restore', '--from', from, '--into', NEW, '--if-empty'];

async function graveyar(args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runInProcess(args);
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

async function serve<T>(path: string, work: (node: ReplicatedNode) => Promise<T>): Promise<T> {
  const node = await openReplicatedStore(path, { segmentBytes: 64 * 1024, diskReserve: 0 });
  return work(node).finally(() => node.close());
}

const parent = await serve(SOURCE, async ({ store }) => {
  await new StoreWriter(store).write({ streamId: 's', events: ['a', 'b'].map((one) => ({ data: Buffer.from(one) })) });
  return defined(store.identity, 'an identity');
});
await graveyar(['backup', 'create', '--from', SOURCE, '--to', ARCHIVE]);

/** What a server makes of the new directory. */
function started(): Promise<unknown> {
  return serve(NEW, async ({ store }) => {
    if (store.identity === null) return 'waits';
    const forks = (await readForks(store)).map((fork) => [fork.parent.lineage, fork.position]);
    const data = dataIn((await Array.fromAsync(store.records(0))).flat());
    return { data, forks, isNew: store.identity.lineage !== parent.lineage };
  }).catch((error: unknown) => {
    expect(error).toMatchObject({ code: 'IDENTITY_CONFLICT' });
    return 'refused';
  });
}

function reset(content: 'nothing' | 'the source'): void {
  rmSync(NEW, { recursive: true, force: true });
  if (content === 'the source') cpSync(SOURCE, NEW, { recursive: true });
}

const UNCHANGED = { data: ['a', 'b'], forks: [], isNew: false };
const WHOLE = { data: ['a', 'b'], forks: [[parent.lineage, 2]], isNew: true };

const COMMANDS = [
  ['restore', restoreFrom(ARCHIVE), 'nothing'],
  ['copy', ['copy', '--from', SOURCE, '--to', NEW], 'nothing'],
  ['fork --into', ['cluster', 'fork', SOURCE, '--into', NEW], 'nothing'],
  ['fork', ['cluster', 'fork', NEW], 'the source'],
] as const;
const SALVAGE = ['salvage', [...restoreFrom(ARCHIVE), '--salvage'], 'nothing'] as const;

describe('a data directory', () => {
  it.each([...COMMANDS, SALVAGE])('needs no unsynced write once a %s lets servers start', async (_, args, content) => {
    reset(content);
    const atThatMoment = `${NEW}.cut`;
    const rename = nodeFileSystem.rename.bind(nodeFileSystem);
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(nodeFileSystem, 'rename').mockImplementation(async (from, to) => {
      await rename(from, to);
      if (to !== `${NEW}/identity.json`) return;
      rmSync(atThatMoment, { recursive: true, force: true });
      cpSync(NEW, atThatMoment, { recursive: true });
    });
    await graveyar(args);
    vi.restoreAllMocks();
    reset('nothing');
    renameSync(atThatMoment, NEW);
    for (const log of logsIn(NEW)) rmSync(log);
    expect(await started()).toEqual(WHOLE);
  });

  it.each(COMMANDS)('is refused or whole after an interrupted %s', async (_, args, content) => {
    const judge = async (succeeded: boolean): Promise<void> => {
      const found = existsSync(NEW) && readdirSync(NEW).length > 0 ? await started() : 'untouched';
      expect(succeeded ? [WHOLE] : [WHOLE, UNCHANGED, 'refused', 'untouched']).toContainEqual(found);
      if ((found as Partial<typeof WHOLE>).isNew === true) return;
      await graveyar(args);
      expect(await started()).toEqual(WHOLE);
    };
    const operations = await interruptEach(() => {
      reset(content);
      return { run: () => graveyar(args), judge };
    });
    expect(operations).toBeGreaterThan(15);
  });

  it('is not forked at a damaged position', async () => {
    reset('the source');
    const [rename, origin] = [nodeFileSystem.rename.bind(nodeFileSystem), `${NEW}/fork.json`];
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(nodeFileSystem, 'rename').mockImplementation(async (from, to) => {
      await rename(from, to);
      if (to === origin) throw new Error('interrupted');
    });
    await expect(graveyar(['cluster', 'fork', NEW])).rejects.toThrow('interrupted');
    const text = readFileSync(origin, 'utf8');
    writeFileSync(origin, text.replace('"position":2', '"position":0'));
    await expect(graveyar(['cluster', 'fork', NEW])).rejects.toThrow('fork.json is damaged');
    writeFileSync(origin, text);
    await graveyar(['cluster', 'fork', NEW]);
    expect(await started()).toEqual(WHOLE);
  });

  it('waits for its cluster after it was discarded, although the note of that is damaged', async () => {
    reset('the source');
    const data = await DataDirectory.open({ path: NEW });
    await data.discard().finally(() => data.close());
    writeFileSync(`${NEW}/creating`, 'sucbessor');
    const next = await DataDirectory.open({ path: NEW });
    await next.close();
    expect(next.identity.clusterId).toBeNull();
  });

  it('never becomes a cluster of its own while its member discards it to rejoin', async () => {
    const run = async (): Promise<void> => {
      const data = await DataDirectory.open({ path: NEW });
      await keepDiscarded(NEW, data.identity, Infinity)
        .then(() => data.discard())
        .finally(() => data.close());
      await (await DataDirectory.open({ path: NEW })).close();
    };
    const clusterOf = async (path: string): Promise<string | null> => {
      const data = await DataDirectory.open({ path });
      await data.close();
      return data.identity.clusterId;
    };
    const judge = async (): Promise<void> => {
      expect(await graveyar(restoreFrom(ARCHIVE))).toContain('was not changed');
      if ((await clusterOf(NEW)) !== null) {
        expect(await started()).toEqual(UNCHANGED);
        await run();
      }
      expect([await clusterOf(NEW), await clusterOf(`${NEW}/discarded`)]).toEqual([null, parent.clusterId]);
    };
    const operations = await interruptEach(() => {
      reset('the source');
      return { run, judge };
    });
    expect(operations).toBeGreaterThan(15);
  });

  it('is refused after a restore that could not read its target', async () => {
    reset('nothing');
    const unreadable = restoreFrom(`${SOURCE}/identity.json`);
    await expect(graveyar([...unreadable, '--if-archive-exists'])).rejects.toThrow('ENOTDIR');
    expect(await started()).toBe('refused');
    await graveyar([...restoreFrom(ARCHIVE), '--if-archive-exists']);
    expect(await started()).toEqual(WHOLE);
  });

  it('starts empty at a first boot without an archive, unless a restore has begun', async () => {
    const boot = [...restoreFrom(`${directory.path}/none`), '--if-archive-exists'];
    reset('nothing');
    await expect(graveyar(boot.slice(0, -1))).rejects.toThrow('has no archive');
    expect(existsSync(NEW)).toBe(false);
    await expect(graveyar(restoreFrom(`${SOURCE}/identity.json`))).rejects.toThrow('ENOTDIR');
    expect(await graveyar(boot)).toContain('has no archive, so nothing was restored');
    expect(await started()).toMatchObject({ data: [] });

    reset('nothing');
    await graveyar(['copy', '--from', SOURCE, '--to', NEW, '--partial']);
    await expect(graveyar(boot)).rejects.toThrow(`has no archive, but ${NEW} has an incomplete restore or copy`);
    expect(await started()).toBe('refused');
    await graveyar(['copy', '--from', SOURCE, '--to', NEW]);
    expect(await started()).toEqual(WHOLE);
  });
});

describe('an archive', () => {
  const history = new History().append('kept', 'deleted').append('erased').delete('deleted').erase('erased');
  history.append('kept');
  const ALL = dataIn(history.items);
  const AWAY = new BackupError('UNAVAILABLE', 'the target is away');
  const open = (target: BackupTarget): Promise<Archive> => openArchive(target, { lineage: null, key: null });
  const options = { key: null, clock: systemClock, bytesPerSecond: null, onProgress: () => undefined };
  const commands: Record<string, (target: BackupTarget) => Promise<unknown>> = {
    backup: (target) => createBackup(() => Promise.resolve({ ...history.source(), identity: SHOP }), target, options),
    merge: async (target) => mergeFiles(await open(target), 600),
    prune: async (target) => pruneArchive(await open(target), { before: 4 * SECOND }),
    erasure: async (target) => carryOutErasures(await open(target)),
    restore: async (target) => {
      const { state } = await restoreInMemory(await open(target), { position: 3 });
      expect(dataIn((await Array.fromAsync(state.reads.records(0))).flat())).toEqual(['kept:0', 'deleted:1']);
    },
  };

  /** The data at a position. Null: the archive refuses it. */
  async function dataAt(files: TargetFiles, position: number): Promise<string[] | null> {
    try {
      const archive = await open(memoryTarget(files));
      await resolveRestorePoint(archive, { position });
      return dataIn(await itemsOf(readArchive(archive, position)));
    } catch (error) {
      expect(['BEYOND_END', 'INVALID_ARGUMENT']).toContain((error as BackupError).code);
      return null;
    }
  }

  it.each([
    ['backup', ['kept:0', 'deleted:1', 'kept:5']],
    ['merge', ALL],
    ['prune', ['kept:0', 'kept:5']],
    ['erasure', ['kept:0', 'deleted:1', 'kept:5']],
    ['restore', ALL],
  ])('offers only whole moments after an interrupted %s', async (name, stored) => {
    const operations = await interruptEach(async () => {
      const files: TargetFiles = new Map();
      if (name !== 'backup') await archived(files, history);
      const run = (step: Step): Promise<unknown> =>
        defined(commands[name], name)(memoryTarget(files, (operation, path) => step(`${operation} ${path}`, AWAY)));
      const judge = async (succeeded: boolean): Promise<void> => {
        const early = await dataAt(files, 2);
        const newest = await dataAt(files, history.end);
        if (early !== null || !['backup', 'prune'].includes(name)) expect(early).toEqual(['kept:0', 'deleted:1']);
        if (newest !== null || name !== 'backup') {
          expect(newest?.filter((data) => data !== 'deleted:1')).toEqual(['kept:0', 'kept:5']);
        }
        if (!succeeded) await run(UNDISTURBED);
        const archive = await open(memoryTarget(files));
        expect(dataIn(await storedIn(archive))).toEqual(stored);
        expect((await verifyArchive(archive)).problems).toEqual([]);
        if (name === 'merge') expect(archive.files.length).toBeLessThan(5);
      };
      return { run, judge };
    });
    expect(operations).toBeGreaterThan(8);
  });
});
