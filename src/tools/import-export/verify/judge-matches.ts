/**
 * Judges the lines whose ids the store has, in the order of the file. A line gets at most one
 * finding.
 */
import { FIELD_PARTS, hasField } from '../../../domain/removal/erased-fields.ts';
import type { ErasedFields } from '../../../domain/removal/erased-fields.ts';
import { stopIfInterrupted } from '../../../runtime/exit/failure.ts';
import { yieldToEventLoop } from '../../../lib/clock.ts';
import { formatEventTime } from '../../../lib/text/event-time.ts';
import { readNewest } from '../read-streams.ts';
import { FIELDS } from './comparison.ts';
import type { Comparison } from './comparison.ts';

type Numbers = 'line' | 'time' | 'version' | 'isRelinked' | 'position' | 'revision' | 'createdAt' | 'erased';
type Match = Record<Numbers, number> & Record<'stream' | 'content', string> & { readonly found: string | null };

const MATCHES = `SELECT line, stream, content, max(time, 1) AS time, version, isRelinked, position, revision, createdAt, erased, found
  FROM lines WHERE position NOTNULL ORDER BY key`;
const REORDERED = `SELECT stream, min(line) AS line FROM (
    SELECT stream, line, revision < lag(revision) OVER (PARTITION BY stream ORDER BY key) AS goesBack
    FROM lines WHERE position NOTNULL
  ) WHERE goesBack GROUP BY stream`;

/** Counts each such line as passed or failed. Call it when all streams have been read. */
export async function judgeMatches(comparison: Comparison): Promise<void> {
  const { parser, keepTimes, keepRevisions, interrupted } = comparison.options;
  // Until a line has kept its time, a time beyond the file's is that of an import without the flag.
  let newest = Number(comparison.sql('SELECT max(max(time), 1) AS time FROM lines').get()?.['time']);
  let previous = { line: 0, position: -1, createdAt: 0 };
  let [count, goesBack] = [0, false];
  for (const match of comparison.rows<Match>(MATCHES)) {
    const { stream, line, revision, position, createdAt, time } = match;
    const place = { stream, line, revision };
    const field = keepRevisions && match.version !== revision ? 'revision' : changedField(match);
    const isRetimed = keepTimes && time !== createdAt;
    const isWrongTime = isRetimed && !(await isImportsTime(comparison, match, previous.createdAt, newest));
    if (!isRetimed) newest = Infinity;
    if (field !== null && field !== 'link') comparison.fail('changed', place, `"${field}" differs`);
    else if (position < previous.position)
      comparison.fail('outOfOrder', place, `the store has it before ${parser.place(previous.line)}`);
    else if (isWrongTime) comparison.fail('changed', place, `the stored time is ${formatEventTime(createdAt)}`);
    else {
      comparison.passed[erasedIn(match).length > 0 ? 'erased' : field === null ? 'equal' : 'relinked'] += 1;
      comparison.passed.retimed += Number(isRetimed);
    }
    [goesBack, previous] = [goesBack || position < previous.position, match];
    // The progress and Ctrl-C need the event loop.
    if (++count % 10_000 === 0) await yieldToEventLoop().then(() => stopIfInterrupted(interrupted));
  }
  for (const place of goesBack ? comparison.rows<Match>(REORDERED) : [])
    comparison.fail(
      'reorderedStreams',
      place,
      'from this event on, the stream has a different order in the store than in the file',
    );
}

/** An import lowers a future time, and raises a time to that of the event before. */
async function isImportsTime(
  { options }: Comparison,
  match: Match,
  previous: number,
  newest: number,
): Promise<boolean> {
  const { position, createdAt, time } = match;
  if (time > createdAt) return time > options.clock.nowMicros();
  if (createdAt > newest || position === 0) return false;
  if (createdAt === previous) return true;
  // The file may lack that event by now, and it may be removed or hidden here.
  const before = await readNewest(options.client, { ...options.limits, from: position - 1, includeSystem: true });
  return before?.position !== position - 1 || before.createdAt === createdAt;
}

/** Returns the field that differs, or `link` if the import may have renumbered a link. */
function changedField(match: Match): string | null {
  const { content, found, isRelinked } = match;
  if (found === null) return null;
  const [own, stored] = [JSON.parse(content) as string[], JSON.parse(found) as string[]];
  const erased = erasedIn(match);
  const fields = FIELDS.filter((field, at) => own[at] !== stored[at] && !erased.includes(field));
  const [wanted, given] = [own, stored].map(([, data]) => data?.replace(/^\d+@/, '@'));
  return isRelinked === 1 && fields.join() === 'data' && wanted === given ? 'link' : (fields[0] ?? null);
}

/**
 * Returns the fields of which the store has erased more than the line. A digest cannot show how.
 */
function erasedIn({ content, found, erased }: Match): string[] {
  if (erased === 1) return FIELDS.filter((field) => field !== 'type');
  if (found === null) return [];
  const [own, stored] = [content, found].map(
    (text) => (JSON.parse(text) as (ErasedFields | undefined)[])[FIELDS.length],
  );
  return FIELD_PARTS.filter((part) => stored?.[part].some((path) => !hasField(own, `${part}.${path}`)));
}
