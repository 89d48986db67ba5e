/**
 * Faults in the driver, the applier, the store and the pipeline, caught by simulations of whole
 * nodes.
 */
import type { PlantedFault } from '../fault.ts';

const whole = (seeds: number): PlantedFault['caughtBy'] => ({ seeds, nodes: 'whole' });

export const NODE_FAULTS: readonly PlantedFault[] = [
  {
    name: 'forgotten-promises-unseen',
    mistake: 'a member ignores what others remember about it',
    find: 'if (record === null) return null;',
    replace: 'if (record === null || own.generation > 0) return null;',
    caughtBy: { scenario: 'a member that was set back elects nobody' },
  },
  {
    name: 'acknowledged-before-commit',
    mistake: 'an append is answered when it is proposed, not when it is committed',
    find: 'return { outcome: this.#proposals.add(result.index, result.term) };',
    replace: `this.#proposals.add(result.index, result.term).catch(() => undefined);
    return { outcome: Promise.resolve('committed' as const) };`,
    caughtBy: whole(60),
  },
  {
    name: 'lost-entry-taken-for-committed',
    mistake: 'a proposal counts as committed when its index is, regardless of the entry there',
    find: "resolve(entries[index - first.index]?.term === term ? 'committed' : 'lost-race');",
    replace: "resolve(term > 0 ? 'committed' : 'lost-race');",
    caughtBy: whole(400),
  },
  {
    name: 'decides-before-own-term-is-applied',
    mistake: 'a new leader decides before it has applied an entry of its own term',
    find: 'return this.leading && this.#ownTermIndex > 0 && this.appliedIndex >= this.#ownTermIndex;',
    replace: 'return this.leading;',
    caughtBy: whole(200),
  },
  {
    name: 'epoch-of-the-past-accepted',
    mistake: 'a leader accepts decisions from an earlier term, made with the in-flight state of that term',
    find: 'return this.#driver.term === epoch && this.#driver.deciding;',
    replace: 'return epoch > 0 && this.#driver.deciding;',
    caughtBy: { file: 'integration/cluster/grants.test.ts', test: 'only for the current term' },
  },
  {
    name: 'tail-kept-across-terms',
    mistake: 'a new term continues from the end of the last term that this member led',
    find: 'if (this.#epoch !== term) { this.#tail = this.state.tail();',
    replace: 'if (this.#epoch !== term) { if (this.#epoch === 0) this.#tail = this.state.tail();',
    caughtBy: whole(100),
  },
  {
    name: 'responses-before-sync',
    mistake: 'the driver releases the responses of a task before its entries are durable',
    find: 'if (task.mustSync) this.#persist(task, pending); else this.#complete();',
    replace: 'if (task.mustSync) this.#persist(task, pending); pending.written = true; this.#complete();',
    caughtBy: whole(100),
  },
  {
    name: 'linearizable-without-asking',
    mistake: 'a member that believes it leads answers reads without confirming it with the others',
    find: 'await this.#driver.applier.waitForIndex(await this.#driver.readIndex(signal), signal);',
    replace: `if (!this.#driver.leading)
      await this.#driver.applier.waitForIndex(await this.#driver.readIndex(signal), signal);`,
    caughtBy: whole(300),
  },
  {
    name: 'linearizable-skipped-on-followers',
    mistake: 'a follower answers linearizable reads from what it has applied',
    find: 'await this.#driver.applier.waitForIndex(await this.#driver.readIndex(signal), signal);',
    replace: `if (this.#driver.leading)
      await this.#driver.applier.waitForIndex(await this.#driver.readIndex(signal), signal);`,
    caughtBy: whole(60),
  },
  {
    name: 'read-does-not-wait-for-apply',
    mistake: 'a linearizable read gets its read index but does not wait until that is applied',
    find: 'await this.#driver.applier.waitForIndex(await this.#driver.readIndex(signal), signal);',
    replace: 'await this.#driver.readIndex(signal);',
    caughtBy: whole(60),
  },
  {
    name: 'at-least-not-waited-for',
    mistake: 'a read at a minimum position does not wait until the member has it',
    find: 'if (store.appliedEnd >= end) return;',
    replace: 'if (store.appliedEnd >= 0) return;',
    caughtBy: whole(100),
  },
  {
    name: 'applied-index-apart-from-data',
    mistake: 'the applied index is written before its data instead of atomically with it',
    find: '    await this.#keyValue.write((batch) => {\n      pages = fresh',
    replace: `    await this.#keyValue.write((batch) => {
      batch.put(metaKeys.applied, encodeApplied(applied));
    });
    await this.#keyValue.write((batch) => {
      pages = fresh`,
    caughtBy: whole(100),
  },
  {
    name: 'configuration-not-kept',
    mistake: 'a configuration change takes effect but is not persisted with its entry',
    find: 'if (confState !== null && confState !== this.#confState) batch.put(metaKeys.confState, confState);',
    replace: 'if (confState !== null && this.#confState === null) batch.put(metaKeys.confState, confState);',
    caughtBy: { scenario: 'a configuration is kept' },
  },
  {
    name: 'snapshot-lacks-last-record',
    mistake: 'the last records of a snapshot are not sent',
    find: 'if (collected.length > 0) yield collected;',
    replace: 'if (collected.length > 1) yield collected.slice(0, -1);',
    caughtBy: whole(200),
  },
  {
    name: 'snapshot-cut-in-a-transaction',
    mistake: 'a chunk of a snapshot ends within a transaction, so that half of it is visible to reads',
    find: 'bytes >= chunkBytes && !(last instanceof StoredRecord && last.continues);',
    replace: 'bytes >= chunkBytes;',
    caughtBy: { scenario: 'chunks of a snapshot are whole transactions' },
  },
  {
    name: 'snapshot-lacks-stream-heads',
    mistake: 'records from a snapshot do not update the heads of their streams',
    find: 'writeHeads(batch, heads);',
    replace: 'if (next.index !== this.#applied.index) writeHeads(batch, heads);',
    caughtBy: whole(200),
  },
  {
    name: 'snapshot-records-not-flushed',
    mistake: 'a snapshot replaces the log before its records are durable',
    find: "await this.#parts.state.flush(); finish('completed');",
    replace: "finish('completed');",
    caughtBy: whole(1_500),
  },
  {
    name: 'log-cut-before-flush',
    mistake: 'the log removes entries that are applied but not durable in the state',
    find: 'await state.flush(); if (index >= log.firstIndex())',
    replace: 'if (index >= log.firstIndex())',
    caughtBy: whole(100),
  },
  {
    name: 'pending-snapshot-forgotten',
    mistake: 'a start ignores a snapshot that is in the log but not installed yet',
    find: 'if (pendingSnapshot === null && !isUndescribed) return log;',
    replace: 'if (pendingSnapshot !== undefined && !isUndescribed) return log;',
    caughtBy: whole(600),
  },
  {
    name: 'entries-below-snapshot-applied',
    mistake: 'records from a snapshot are applied again with their log entries',
    find: 'const { repeated, appends } = recordsBehind<PageItem>(group.appends, nextPosition);',
    replace: `const all: readonly PageItem[] = group.appends;
      const { repeated, appends } = { ...recordsBehind(all, nextPosition), appends: all };`,
    caughtBy: whole(300),
  },
  {
    name: 'failed-opening-unheard',
    mistake: 'a member that fails while it opens waits for its own driver forever',
    find: 'await Promise.race([this.#begin(), this.store.failed]);',
    replace: 'await this.#begin();',
    caughtBy: { scenario: 'a start that fails ends' },
  },
  {
    name: 'retry-applied-twice',
    mistake: 'a retried append is appended again',
    find: '  if (stream === undefined || stream.lacksAllIds === true) return null;\n  let firstRevision',
    replace: "  if (stream === undefined || part.expectedVersion.kind === 'any') return null;\n  let firstRevision",
    caughtBy: whole(20),
  },
  {
    name: 'in-flight-duplicate-unseen',
    mistake: 'the event ids of appends in flight are ignored',
    find: 'return this.#inFlight?.revisionOf(eventId) ?? this.#applied?.get(eventId);',
    replace: 'return this.#inFlight === null ? undefined : this.#applied?.get(eventId);',
    caughtBy: whole(100),
  },
  {
    name: 'in-flight-condition-unseen',
    mistake: 'conditions are checked only against applied events',
    find: 'if (match === null || isCertain) return match;',
    replace: 'if (match === null || this.#removals === 0) return null;',
    caughtBy: whole(300),
  },
  {
    name: 'in-flight-dropped-after-load',
    mistake: 'applied appends are dropped from the in-flight state while older facts are still in use',
    find: 'const time = this.#groups.broken ? null :',
    replace: 'inFlight.dropApplied(this.#store.appliedEnd); const time =',
    caughtBy: whole(300),
  },
  {
    name: 'refusal-not-confirmed',
    mistake: 'a leader that may have been deposed answers with a refusal or a detected duplicate',
    find: 'encoded === null ? this.#confirm(epoch) :',
    replace: "encoded === null ? Promise.resolve('empty' as const) :",
    caughtBy: { scenario: 'a leader that is cut off judges nothing' },
  },
  {
    name: 'time-goes-back',
    mistake: "an append gets its time from the leader's clock even if that is behind",
    find: 'follows ? Math.max(now.micros, last) :',
    replace: 'follows ? now.micros :',
    caughtBy: { scenario: 'time never goes back' },
  },
  {
    name: 'subscription-attaches-late',
    mistake: 'a subscription that has caught up misses appends that are applied while it attaches',
    find: 'if (append.firstPosition < this.#end) continue;',
    replace:
      'if (append.firstPosition < this.#end || append.firstPosition % 7 === 3) {\n        this.#end = Math.max(this.#end, append.firstPosition + append.count);\n        continue;\n      }',
    caughtBy: whole(100),
  },
];
