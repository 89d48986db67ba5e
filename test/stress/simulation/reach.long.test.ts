// The first seeds must reach each of these situations: the simulation tests only what occurs in its
// runs.
import { describe, expect, it } from 'vitest';

import { runSeedOf } from './campaign/campaign.ts';
import type { Nodes } from './campaign/campaign.ts';

const SEEDS = 250;

const SITUATIONS: Readonly<Record<Exclude<Nodes, 'liveness'>, Readonly<Record<string, RegExp>>>> = {
  core: {
    'a crash that keeps no unsynced data': /crash none/,
    'a crash that keeps all unsynced data': /crash all/,
    'a crash that keeps a prefix of the unsynced data': /crash prefix/,
    'a crash that keeps random sectors of the unsynced data': /crash sectors/,
    'a process that ends on a failed write': /ended .*input\/output error \(write\)/,
    'a process that ends on a failed sync': /ended .*input\/output error \(sync\)/,
    'a damaged log that is refused': /ended .*is damaged/,
    'an empty disk under an old identity that is refused': /ended the disk does not belong to this member/,
    'a snapshot that arrives': /MsgSnap .* arrives/,
    'a snapshot that is lost': /MsgSnap .* lost/,
    'a rejected append': /MsgAppResp .* REJECTED/,
    'a leadership transfer': /MsgTimeoutNow .* arrives/,
    'a forwarded proposal': /MsgProp .* arrives/,
    'a read at a follower': /MsgReadIndexResp .* arrives/,
    'a leader of term 5 or later': /is Leader in term ([5-9]|\d\d)/,
    'a member that is promoted or added': /FAULT proposed .*"type":0/,
    'a member that is removed': /FAULT proposed .*"type":1/,
    'a joint configuration that is left automatically': /FAULT proposed .*"transition":1/,
    'a joint configuration that is left on request': /FAULT proposed \{"transition":0,"changes":\[\]/,
    'a change that is proposed before the last one is applied': /FAULT proposed .*possible unapplied conf change/,
    'a paused machine': /pause/,
    'a machine that stays deaf at the end': /stays broken deaf/,
    'a machine that stays mute at the end': /stays broken mute/,
  },
  whole: {
    'a crash that loses a part of the state': /crash \w+, [1-9]\d* batches of the state not flushed/,
    'a process that ends after a disk failure': /ended .*input\/output error/,
    'a graceful restart': /closed/,
    'a wiped disk': /wipe/,
    'a snapshot that is sent': /snapshot ends/,
    'a member that is added': /operation done add/,
    'a learner that is promoted': /operation done promote/,
    'a member that is removed': /operation done remove/,
    'a member that is replaced': /operation done replace/,
    'a leadership transfer': /operation done transfer/,
    'a duplicate append': /"op":"append".*"result":"duplicate"/,
    'a conflict of ids': /"result":"id-conflict"/,
    'a wrong version': /"result":"wrong-version"/,
    'a condition that fails': /"result":"condition-failed"/,
    'a transaction with a condition that holds': /"op":"transaction".*"condition".*"result":"ok"/,
    'a read at a position': /"op":"read".*"atLeast".*"result":"ok"/,
    'space that is reclaimed': /space reclaimed .*"removedEvents":[1-9]/,
    'erasures that are carried out': /erasures carried out/,
    'a member that is updated': /updated/,
    'a snapshot that brings removed events': /snapshot lacks/,
    'an event that a consumer group delivers again': /delivers .* attempt [2-9]/,
    'a consumer that dies': /consumer leaves .* without a word/,
    'a consumer that leaves': /consumer leaves .* by itself/,
    'a consumer whose leader ends': /consumer leaves .* because the process has ended/,
    'an append with an unknown outcome': /^client (?!.*"ret").*"op":"append"/m,
  },
};

describe('simulated runs', () => {
  it.each(['core', 'whole'] as const)('of %s nodes reach every situation', { timeout: 600_000 }, async (nodes) => {
    const missing = new Map(Object.entries(SITUATIONS[nodes]));
    for (let seed = 1; seed <= SEEDS && missing.size > 0; seed++) {
      const { lines, violation } = await runSeedOf(nodes, { seed, keepLines: Infinity });
      expect(violation).toBeNull();
      const text = lines.join('\n');
      for (const [name, pattern] of missing) if (pattern.test(text)) missing.delete(name);
    }
    expect([...missing.keys()]).toEqual([]);
  });
});
