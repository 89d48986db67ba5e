/**
 * Why a script may not compute what its author expects. Pure.
 *
 * Invariant: checkpoints store the names of these warnings, so a name never changes its meaning.
 */

const TEXTS = {
  locale:
    'toLocaleString(), localeCompare() and similar methods ignore locales and time zones: times are in UTC, and texts sort by code point; put the local day into the event, or add the offset yourself',
  'own-rules':
    "the projection runs without KurrentDB's rules, because a member ran a release before 0.4.0 when the projection was created; update it with --kurrent-rules",
  'earlier-output':
    'an earlier projection with this name left its output in the store, so this projection may emit the same events a second time',
  metadata: 'KurrentDB also passes changes of stream metadata and deletions to $any, and this store does not',
  'no-source': 'the script has no source, so it gets no events',
  memory:
    'the script relies on something that KurrentDB keeps in memory between events, such as a global variable, or NaN, a Date or a shared object in the state; this store keeps only the JSON of the state between events, so put plain JSON values into the state',
  'own-output':
    'the script emits events that it also selects; KurrentDB passes them to the script, and this store does not; handle them in a second projection',
  clock: 'the script reads the clock, which shows the time of the event here, and the current time in KurrentDB',
  'top-level-clock':
    'the script reads the clock outside of a handler, where the clock shows the year 1970 while the script chooses its source, event types and options; do not derive them from the time',
  collection:
    'a Map or Set appears as {}, and keeps its entries only in a small state without partitions; KurrentDB loses them at a restart; use an object or an array',
  'dead-link':
    'a link to a removed or unreadable event was not passed to any handler; KurrentDB may pass it to $any, without type and data',
  'foreign-link':
    "the script has followed a link to an event outside its source, with the rights of the projection's owner; in this way, anyone who may append to the source can pass the script any event that the owner may read; if the projection's readers must not see those events, give the projection an owner with fewer rights, and reset it",
  'link-handler':
    'the handler "$>" gets only links that other links point to; every other link is replaced by its event',
  'link-streams': '$streams lacks the streams that begin with a link or a removed event, which KurrentDB lists',
  date: 'a Date is stored as text here, and as {} in KurrentDB; call toISOString()',
  'event-field': 'the script assigns to a field of the event, which works here and has no effect in KurrentDB',
  'copy-to': 'copyTo() copies the event here, and does nothing in current versions of KurrentDB',
  'output-to': 'outputTo() writes results here; KurrentDB also needs outputState() for that',
  'any-first': '$any gets the events without a handler here; KurrentDB leaves them out if another handler follows $any',
  links: 'with $includeLinks, $any gets the event that a link points to; KurrentDB may pass the link itself',
  'link-metadata': 'linkMetadata is null for the events of a category or type, because they come without a link here',
  category:
    'a category with "-" selects the streams that begin with it; by default, KurrentDB ends a category at the first "-"',
  'stream-list':
    'a $category- stream contains links to the first event of each stream, whereas in KurrentDB it contains events of the type $@; delete $stream_by_category with its output, and enable it again',
  'system-events': "the script selects KurrentDB's system events, which scripts do not get here",
  'built-in': 'the script replaces a built-in method, which has no effect here; write a function instead',
  shared:
    'without partitions, the shared state is in the partition "$shared"; KurrentDB stores both states in one place',
};

export type ScriptWarning = keyof typeof TEXTS;

/** Returns the text for users. A warning of a later release is shown by its name. */
export function warningText(name: string): string {
  return Object.hasOwn(TEXTS, name) ? TEXTS[name as ScriptWarning] : name;
}
