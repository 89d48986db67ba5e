/**
 * Faults in the engine over a CQL database.
 */
import type { PlantedFault } from '../fault.ts';

const LOG = { scenario: 'leaders share the log of a CQL database' } as const;
const STORE = { scenario: 'nodes share a CQL database' } as const;

export const CQL_FAULTS: readonly PlantedFault[] = [
  {
    name: 'cql-unheard-commit-lost',
    mistake: 'a commit whose answer was lost counts as a lost race, although the group is in the log',
    find: ': await this.#has(bucket, begin, group.id, signal);',
    replace: ': false;',
    caughtBy: LOG,
  },
  {
    name: 'cql-any-group-ours',
    mistake: 'a group at the expected position counts as ours, whoever wrote it',
    find: 'return isOfGroup(row.group, id);',
    replace: 'return row.group !== "";',
    caughtBy: LOG,
  },
  {
    name: 'cql-mark-set-back',
    mistake: 'a new leader writes back the mark that it read before the earlier epoch ended',
    find: 'const change = isFull ? { epoch, start: next, next, mark } : { epoch, next };',
    replace: 'const change = isFull ? { epoch, start: next, next, mark } : { epoch, next, mark };',
    caughtBy: LOG,
  },
  {
    name: 'cql-indexes-missing',
    mistake: 'a new leader does not write the indexes that the earlier one did not get to',
    find: '{ pages, table: tables.log, ask }, state.appliedEnd, log.next)',
    replace: '{ pages, table: tables.log, ask }, log.next, log.next)',
    caughtBy: STORE,
  },
  {
    name: 'cql-filter-incomplete',
    mistake: 'a new leader takes a stream for new before its filter has all stream ids',
    find: 'if (this.#unread.length > 0) return true;',
    replace: '',
    caughtBy: STORE,
  },
  {
    name: 'cql-wall-clock-stamps',
    mistake: 'the stamps of index writes come from a clock, even one that all nodes share',
    find: 'ordered.slice(at, at + SLICE_ROWS), stamp)',
    replace: 'ordered.slice(at, at + SLICE_ROWS), Number(process.hrtime.bigint() / 1000n))',
    caughtBy: STORE,
  },
  {
    name: 'cql-commit-without-condition',
    mistake: 'a group is written without a condition',
    find: 'const condition = isFull ? null : { epoch, next: begin };',
    replace: 'const condition = isFull ? null : {};',
    caughtBy: STORE,
  },
  {
    name: 'cql-epoch-only',
    mistake: 'the condition of a commit has the epoch, but not the end of the log',
    find: 'const condition = isFull ? null : { epoch, next: begin };',
    replace: 'const condition = isFull ? null : { epoch };',
    caughtBy: STORE,
  },
  {
    name: 'cql-deletes-unfenced',
    mistake: 'rows are deleted before a mark that no longer needs them is saved',
    find: 'if (value === null) this.#deletes.push({ key, stamp });',
    replace: 'if (value === null) void this.#delete([{ key, stamp }]);',
    caughtBy: STORE,
  },
  {
    name: 'cql-driver-retries',
    mistake: 'the driver repeats a failed statement, and reports only how the last attempt ended',
    find: 'unlessAborted(signal, ask)',
    replace: 'unlessAborted(signal, () => ask().catch(() => ask()))',
    caughtBy: { scenario: 'an unanswered commit stays unknown' },
  },
  {
    name: 'cql-full-bucket-unsettled',
    mistake: 'a new leader finds the end of the log with a plain read, which completes no write',
    find: '(bucket: number) => table.settledTail(bucket)',
    replace: '(bucket: number) => table.tail(bucket)',
    caughtBy: LOG,
  },
  {
    name: 'cql-commit-not-in-journal',
    mistake: 'the chunks of a commit are written without an entry in the intent log',
    find: 'return pages.length === 0 || this.#note(',
    replace: 'return pages.length >= 0 || this.#note(',
    caughtBy: STORE,
  },
  {
    name: 'cql-journal-unconfirmed',
    mistake: 'a leader acts on its entry of the intent log without checking that it still leads',
    find: 'return ask(() => log.holds());',
    replace: 'return log.epoch > 0;',
    caughtBy: { scenario: 'a deposed leader rewrites nothing' },
  },
  {
    name: 'cql-old-chunks-kept',
    mistake: 'the old chunks of a rewritten page stay',
    find: 'await emptyUnused(this.#parts, rewrite.chunked.flatMap(chunkLocations));',
    replace: '',
    caughtBy: STORE,
  },
  {
    name: 'cql-rewrite-above-mark',
    mistake: 'pages are rewritten that the next leader would replay',
    find: 'await this.#untilPassed(position);',
    replace: '',
    caughtBy: STORE,
  },
  {
    name: 'cql-erased-rows-in-memory',
    mistake: 'a server keeps the newest rows in memory although events in them are erased',
    find: 'for (const { position } of erasures) this.#parts.pages.recent.dropBelow(position);',
    replace: '',
    caughtBy: STORE,
  },
  {
    name: 'cql-gap-stops-follower',
    mistake: 'a server that lagged takes rewritten pages for damage',
    find: 'for await (const items of followed.remains(end)) this.show(items);',
    replace: 'throw error;',
    caughtBy: STORE,
  },
  {
    name: 'cql-dangling-entries-kept',
    mistake: 'a new leader does not delete the index entries of an interrupted rewrite',
    find: 'if (keys.length === 0) return;\n    await this.#untilPassed(0);',
    replace: 'return;',
    caughtBy: { scenario: 'an interrupted rewrite is finished' },
  },
  {
    name: 'cql-range-over-live-entries',
    mistake: 'a range tombstone does not end at the next live entry',
    find: "end = defined(live[next], 'a live entry after a range');",
    replace: 'end = span.to;',
    caughtBy: STORE,
  },
  {
    name: 'cql-rewritten-group-disowned',
    mistake: 'a leader does not recognize its group after a later one has rewritten it',
    find: 'return isOfGroup(row.group, id);',
    replace: 'return row.group === id;',
    caughtBy: { scenario: 'a rewritten commit is recognized' },
  },
  {
    name: 'dictionary-keeps-erased-content',
    mistake: 'older tables go on using the compression dictionaries of ScyllaDB',
    find: "options.replace(WITH_DICTIONARY, '')",
    replace: 'options',
    caughtBy: { file: 'acceptance/cli/scylla.test.ts', test: 'turns off the dictionaries' },
  },
  {
    name: 'scylla-descends-at-majority',
    mistake: 'a majority of ScyllaDB is asked for rows in descending order',
    find: 'if (range.reverse) return readLastRows(session, range);',
    replace: 'if (range.reverse) return readInOrder(session, queryOf(range));',
    caughtBy: { file: 'integration/cql/differing-replicas.test.ts', test: 'random reads backwards' },
  },
  {
    name: 'scylla-paging-state-trusted',
    mistake: 'a short page is continued with the paging state of the database',
    find: "return { rows, isCut: typeof pageState === 'string' };",
    replace: `if (typeof pageState !== 'string') return { rows, isCut: false };
      const more = await this.#client.execute(query, params, { ...options, pageState });
      return { rows: [...rows, ...more.rows], isCut: typeof more.pageState === 'string' };`,
    caughtBy: { file: 'integration/cql/differing-replicas.test.ts', test: 'random reads forwards' },
  },
];
