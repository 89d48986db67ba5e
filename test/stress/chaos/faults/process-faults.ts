/** Faults of processes: killed, paused, restarted, or with a full or hung disk. */
import { within } from '../../../support/within.ts';
import type { Hang } from '../member.ts';
import { always } from './fault.ts';
import type { Fault } from './fault.ts';

/** On a busy machine, the start of a process alone can take 20 s. */
const RESTART_MILLIS = 90_000;

function hungDisk(name: Fault['name'], what: Hang): Fault {
  return {
    name,
    sparesMajority: true,
    lasting: true,
    possible: ({ members }) => members.every(({ options }) => options.diskCanHang),
    run: async ({ target, last }) => {
      target.hangDisk(what);
      await last(6_000);
      target.releaseDisk();
    },
  };
}

export const processFaults: readonly Fault[] = [
  hungDisk('hangSyncs', 'syncs'),
  hungDisk('hangWrites', 'writes'),
  {
    name: 'crash',
    sparesMajority: true,
    possible: always,
    run: async ({ target, last }) => {
      await target.kill();
      await last(4_000);
      target.start();
    },
  },
  {
    name: 'crashBriefly',
    sparesMajority: true,
    possible: always,
    run: async ({ target }) => {
      await target.kill();
      target.start();
    },
  },
  {
    name: 'crashAll',
    victim: () => 'all',
    possible: always,
    run: async ({ store, hold }) => {
      await Promise.all(store.members.map((member) => member.kill()));
      await hold(1_000);
      for (const member of store.members) member.start();
    },
  },
  {
    name: 'crashMajority',
    possible: ({ members }) => members.length >= 3,
    run: async ({ store, target, hold }) => {
      const majority = [target, ...store.without(target)].slice(0, Math.floor(store.members.length / 2) + 1);
      await Promise.all(majority.map((member) => member.kill()));
      await hold(3_000);
      for (const member of majority) member.start();
    },
  },
  {
    name: 'pause',
    sparesMajority: true,
    possible: always,
    run: async ({ target, last }) => {
      target.pause();
      await last(5_000);
      target.resume();
    },
  },
  {
    name: 'stutter',
    sparesMajority: true,
    possible: always,
    run: async ({ target, hold }) => {
      for (let times = 0; times < 5; times++) {
        target.pause();
        await hold(300);
        target.resume();
        await hold(300);
      }
    },
  },
  {
    name: 'restart',
    sparesMajority: true,
    possible: always,
    run: async ({ target }) => {
      await target.stopCleanly();
      target.start();
    },
  },
  {
    name: 'restartAll',
    victim: () => 'all',
    possible: ({ members }) => members.length >= 3,
    run: async ({ store }) => {
      for (const member of store.members) {
        await member.stopCleanly();
        member.start();
        await store.waitUntilServing(RESTART_MILLIS);
      }
    },
  },
  {
    name: 'fullDisk',
    sparesMajority: true,
    victim: ({ smallDisk }) => smallDisk?.member.name ?? '',
    possible: ({ smallDisk }) => smallDisk !== null,
    run: async ({ store, hold }) => {
      const member = store.smallDisk?.member;
      if (member === undefined) return;
      member.mayEnd = true;
      store.fillDisk();
      await hold(3_000);
      // Kill it if it has not ended by itself. Its last writes may be incomplete.
      await within(RESTART_MILLIS, 'a member to end', member.kill());
      store.emptyDisk();
      member.mayEnd = false;
      member.start();
    },
  },
];
