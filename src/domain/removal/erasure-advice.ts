/**
 * What the CLI and the page say about an erasure: what it selects, and what remains to do. Pure.
 */
import { counted } from '../../lib/text/quantities.ts';
import { HIDDEN_NAME } from './erasure.ts';

/** Removed events that a server projection may have written: the revisions from 0 to the last. */
export interface RemovedOutput {
  readonly projection: string;
  readonly streamId: string;
  readonly lastRevision: number;
}

/** The server projections that the status of an erasure names. */
export interface NamedProjections {
  readonly projectionsToReset?: readonly string[] | undefined;
  readonly sweepingProjections?: readonly string[] | undefined;
  readonly deletedProjections?: readonly string[] | undefined;
  readonly removedOutput?: readonly RemovedOutput[] | undefined;
}

/** Data that a server projection may have derived from erased events. */
export interface DerivedData {
  readonly text: string;
  /** What the caller can do: reset this projection, or read the events with this tag. */
  readonly step?: { readonly reset: string } | { readonly tag: string };
}

/** What a caller learns of the events and streams that an erasure selects. */
export interface Selected {
  readonly events: number;
  readonly streamIds: readonly string[];
  readonly hasHiddenStreams?: boolean | undefined;
  /** Whether an attempt without an answer may have erased further events. */
  readonly mayHaveErasedMore?: boolean | undefined;
}

export const NO_MATCH =
  'no event matches (case matters, and there are no wildcards), so waiting for completion waits only for earlier erasures';

export const LOST_ANSWER =
  'an attempt was interrupted, so this erasure may have erased more matching events than it reports, possibly in streams that it does not list; events that do not match were not erased';

export const APPENDED_MEANWHILE = 'matching events were appended meanwhile: stop their writer, and erase again';
export const NOT_SCANNED =
  'it was not checked whether other events have the value in another place, case or spelling, because that needs a scan';

export const IN_OTHER_METADATA =
  'the text that you select by stays in the ACL or the custom metadata of a stream: find the current metadata with "graveyar read --all --system --text"; erasing the whole stream also erases its custom metadata';

/** The warning of an erasure of fields that leaves the selected value in a part of the events. */
export function textStaysIn(part: string): string {
  return `the text that you select by stays in the ${part} of selected events: to erase it there too, add the field that contains it`;
}

/** Warns of a field that a selected event keeps under a key that only looks like the named one. */
export function otherSpellingOf(name: string): string {
  return `a selected event keeps ${name} under a key in different letter case, or inside a string that contains JSON: add that key to the fields to erase`;
}

/** These hold for every erasure of their kind, so the page sets them apart from the others. */
export const GENERAL_LIMITS = {
  conditions: 'erased events lose their tags and fields, so they no longer count in conditions on those',
  fields: 'conditions and filters no longer find an event by a field or a tag that it has lost',
  data: notJson('data'),
  metadata: notJson('metadata'),
};

function notJson(part: string): string {
  return `events whose ${part} is not a JSON object are skipped, even if they contain the value: look for them with "graveyar read --text", and erase them by revision`;
}

/** Names a server projection of an erasure's status in a sentence. */
export function projectionLabel(name: string, kind = 'server projection'): string {
  return name === HIDDEN_NAME ? `a ${kind} that you may not see` : `${kind} "${name}"`;
}

/** The user must find the other stream, because an imported event does not record its origin. */
export const OTHER_STREAMS =
  'if these events were ever brought back with "backup extract", erase their copies too: they are in newer revisions, or in the stream that "extract --as" named';

/** Says what a selection erases. */
export function describeMatches({ events, streamIds, hasHiddenStreams, mayHaveErasedMore }: Selected): string {
  const places = streamIds.length === 0 ? [] : [counted(streamIds.length, 'stream')];
  if (hasHiddenStreams) places.push('streams that you may not read');
  const where = places.length === 0 ? '' : ` in ${places.join(' and in ')}, and any events that were removed there`;
  return (mayHaveErasedMore ? 'at least ' : '') + counted(events, 'event') + where;
}

/** Lists what the erasure at `position` does not reach, in the order in which to take the steps. */
export function derivedData(named: NamedProjections, position: number): DerivedData[] {
  const { projectionsToReset = [], sweepingProjections = [], deletedProjections = [], removedOutput = [] } = named;
  const holds = (name: string, kind?: string): string => `${projectionLabel(name, kind)} may hold derived data`;
  const ifVisible = (name: string, data: DerivedData): DerivedData =>
    name === HIDDEN_NAME
      ? { text: `${data.text}: ask an administrator to run "graveyar stream erasure ${position}"` }
      : data;
  return [
    ...projectionsToReset.map((name) =>
      sweepingProjections.includes(name)
        ? { text: `${holds(name)} until the server has finished erasing its old states` }
        : ifVisible(name, { text: holds(name), step: { reset: name } }),
    ),
    ...deletedProjections.map((name) =>
      ifVisible(name, {
        text: `the output of ${holds(name, 'deleted server projection')}`,
        step: { tag: `$projection:${name}` },
      }),
    ),
    ...removedOutput.map((one) => ifVisible(one.projection, { text: describeRemovedOutput(one) })),
  ];
}

/** Says where a projection may have output that it cannot erase, and what to erase. */
export function describeRemovedOutput({ projection, streamId, lastRevision }: RemovedOutput): string {
  const text = `the removed output of ${projectionLabel(projection)} may hold derived data`;
  if (projection === HIDDEN_NAME) return text;
  return `${text} until you erase the revisions 0..${lastRevision} of stream "${streamId}"`;
}
