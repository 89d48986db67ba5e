/**
 * Faults in how events are removed and erased. Simulations of whole nodes catch most of them.
 */
import type { PlantedFault } from '../fault.ts';

const whole = (seeds: number): PlantedFault['caughtBy'] => ({ seeds, nodes: 'whole' });

export const LIFE_FAULTS: readonly PlantedFault[] = [
  {
    name: 'served-while-snapshot-arrives',
    mistake: 'a member serves and reclaims while a snapshot brings records without what explains the gaps',
    find: 'this.#consistentFrom = Math.max(this.#consistentFrom, consistentFrom);',
    replace: 'this.#consistentFrom = Math.max(this.#consistentFrom, Math.min(consistentFrom, 0));',
    caughtBy: whole(100),
  },
  {
    name: 'gap-taken-for-damage',
    mistake: 'a stream may lack only its oldest events, so a member that was behind is quarantined',
    find: 'if (!(await mayLack(view, stream.streamId, revision))) throw hole(stream, revision);',
    replace: 'if (!(await mayLack(view, stream.streamId, revision)) || revision > 0) throw hole(stream, revision);',
    caughtBy: whole(100),
  },
  {
    name: 'truncated-events-forgotten',
    mistake: 'reclaiming leaves no trace of truncated events, although the stream still exists',
    find: 'if (lastRevision < forgottenBelow) return',
    replace: 'if (lastRevision < Math.max(forgottenBelow, retention.removedBelow)) return',
    caughtBy: whole(100),
  },
  {
    name: 'erased-content-left-in-log',
    mistake: 'an erasure counts as carried out while the log still has the content',
    find: 'await forgetLog(signal);',
    replace: 'void forgetLog;',
    caughtBy: whole(50),
  },
  {
    name: 'erased-tag-in-tombstone',
    mistake: "an erasure also deletes the tag's key of format 1, which writes the tag's text",
    find: 'terms.dropTagsOf(left);',
    // The key of format 1 differs from that of a type only in its first byte.
    replace: `terms.dropTagsOf(left);
      for (const item of before) for (let at = 0; item instanceof StoredRecord && at < item.count; at++)
        for (const tag of item.facts(at).tags) batch.delete(typeKey(tag, position).with(0, 0x08));`,
    caughtBy: { file: 'acceptance/cluster/erased-markers.test.ts', test: 'erases a tag' },
  },
  {
    name: 'reclaimed-content-not-noted',
    mistake: 'reclaiming does not note its pages, so a later erasure leaves their old values',
    find: 'garbage.add(batch, emptied.map(positionsOf), events);',
    replace: 'garbage.add(batch, [], events);',
    caughtBy: { file: 'acceptance/cluster/erased-markers.test.ts', test: 'erases a forgotten event' },
  },
  {
    name: 'old-erasures-done-too-early',
    mistake: 'the erasures of an older release count as done while files have the text of their tags',
    find: 'if (!this.#garbage.isNoted) return 0;',
    replace: '',
    caughtBy: { file: 'acceptance/releases/erased-tags.test.ts', test: 'after the upgrade' },
  },
  {
    name: 'selection-loses-snapshots',
    mistake: 'a selection erases snapshots only after the match that leads to them',
    find: 'await eraseSnapshotsIn(snapshots, {',
    replace: 'await eraseSnapshotsIn([], {',
    caughtBy: { file: 'contract/erase-matching.slow.test.ts', test: 'repeated after a crash' },
  },
];
