/**
 * Loads the lines of a file for a verification. It reads them as the import does.
 */
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { checkRevision } from '../empty-streams.ts';
import { EventLineError } from '../event-line.ts';
import { withOriginalTime } from '../event-times.ts';
import type { LineParser, ParsedEvent } from '../input/line-parser.ts';
import { contentOf } from './comparison.ts';
import type { Comparison } from './comparison.ts';

const INTO = 'INTO lines (line, stream, id, content, time, version, isRelinked) VALUES (?, ?, ?, ?, ?, ?, ?)';
const INSERT = `INSERT OR IGNORE ${INTO}`;
const REPEATS = 'SELECT 1 FROM lines WHERE stream = ? AND id = ? AND content = ? AND version IS ?';

/** Loads the line that the parser has just read. Throws EventLineError. */
export function loadLine(comparison: Comparison, parsed: ReturnType<LineParser['take']>): void {
  const { parser, keepRevisions } = comparison.options;
  if (parsed === null || ('nextRevision' in parsed && !keepRevisions)) return;
  if ('rebuild' in parsed) throw new EventLineError('a file that undoes removals cannot be verified');
  if ('event' in parsed) loadEvent(comparison, parsed);
  else {
    const [kind, version] =
      'metadata' in parsed ? [parsed.onlyAcl ? 'acl' : 'metadata', null] : ['empty', parsed.nextRevision];
    if (kind === 'metadata') comparison.sql("DELETE FROM lines WHERE stream = ? AND id = 'acl'").run(parsed.stream);
    comparison.sql(`REPLACE ${INTO}`).run(parser.number, parsed.stream, kind, JSON.stringify(parsed), null, version, 0);
  }
}

function loadEvent(comparison: Comparison, parsed: ParsedEvent): void {
  const { parser, keepTimes, keepRevisions, ignoreRevisions, originalTimes } = comparison.options;
  const { stream, event, revision = null, linkTarget, isRow } = parsed;
  const line = parser.number;
  if (keepRevisions) checkRevision(revision, 'revision', 0);
  const time = keepTimes || originalTimes ? parser.timeOf(parsed) : 0;
  const content = contentOf(originalTimes ? withOriginalTime(event, time) : event);
  // The import chooses the revision in a link that an export has written.
  const isRelinked = Number(
    event.type === LINK_TYPE && !keepRevisions && !isRow && (revision ?? linkTarget) !== undefined,
  );
  comparison.events += 1;
  if (parsed.isDerived) comparison.hasDerivedIds = true;
  if (comparison.sql(INSERT).run(line, stream, event.id, content, time, revision, isRelinked).changes > 0) {
    // A store that equals a scrambled file is scrambled too.
    const warning =
      ignoreRevisions || !Number.isSafeInteger(revision) ? null : comparison.order.take(stream, Number(revision));
    if (warning !== null) comparison.notes.add(`${parser.place(line)}: ${warning}`);
  } else if (comparison.sql(REPEATS).get(stream, event.id, content, revision) !== undefined)
    comparison.passed.repeated += 1;
  else comparison.fail('missing', { stream, line }, 'an earlier line has the same id for a different event');
}
