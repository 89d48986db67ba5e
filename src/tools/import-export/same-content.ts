/**
 * Compares the event of a line with the stored event that has its id. What an import itself may
 * change is no difference: the revision in a link, and the member that `--original-times` adds.
 */
import { hasContent } from '../../domain/event.ts';
import type { ProposedEvent, RecordedEvent } from '../../domain/event.ts';
import { LINK_TYPE, linkTarget } from '../../domain/query/derived-stream.ts';
import { afterLoss } from '../../domain/removal/erase-fields.ts';
import { joinFields } from '../../domain/removal/erased-fields.ts';

/** The member as `withOriginalTime` writes it. */
const ORIGINAL_TIME = /^(\s*\{)"originalCreatedAt":"[^"]*",?/;

/**
 * Returns the name of the first field that differs, or null. It is null for an erased stored event,
 * which cannot be compared, and `erased` if only the line has lost content. Times and erased fields
 * are not compared.
 */
export function differenceOf(given: ProposedEvent, kept: RecordedEvent): string | null {
  if (kept.erased === true) return null;
  const lost = (given.erasedFields ?? kept.erasedFields) && joinFields(given.erasedFields, kept.erasedFields);
  const [line, stored] = [afterLoss(given, lost ?? false), afterLoss(kept, lost ?? false)];
  return contentDifference(line, stored) ?? (stored === kept ? null : 'erased');
}

function contentDifference(line: ProposedEvent, stored: RecordedEvent): string | null {
  if (line.type !== stored.type) return 'type';
  if ('erased' in line && line.erased === true && !hasContent(line)) return 'erased';
  if (Buffer.compare(line.data, stored.data) !== 0 && !linkToOneStream(line, stored)) return 'data';
  if (line.contentType !== stored.contentType) return 'contentType';
  const [own, other] = [line.metadata, stored.metadata];
  if (Buffer.compare(own, other) !== 0 && !addsTime(own, other) && !addsTime(other, own)) return 'metadata';
  return line.tags.length === stored.tags.length && line.tags.every((tag) => stored.tags.includes(tag)) ? null : 'tags';
}

function linkToOneStream(line: ProposedEvent, stored: ProposedEvent): boolean {
  const stream = line.type === LINK_TYPE ? linkTarget(line.data)?.streamId : undefined;
  return stream !== undefined && stream === linkTarget(stored.data)?.streamId;
}

/** Whether `timed` is what `--original-times` makes of the metadata `plain`. */
function addsTime(plain: Uint8Array, timed: Uint8Array): boolean {
  const before = Buffer.from(plain).toString('latin1');
  const after = Buffer.from(timed).toString('latin1');
  return ORIGINAL_TIME.test(after) && after.replace(ORIGINAL_TIME, '$1') === before.replace(/^(null)?$/, '{}');
}
