/**
 * Why a script may not compute what its author expects. Pure.
 *
 * Invariant: checkpoints store the names of these warnings, so a name never changes its meaning.
 */

const TEXTS = {
  locale:
    'toLocaleString(), localeCompare() and their like ignore locales and time zones: times are in UTC, and texts sort by code point; put the local day into the event, or add the offset yourself',
  'own-rules':
    "it runs without KurrentDB's rules, because a member was older than 0.4.0 at its creation; update it with --kurrent-rules",
  'earlier-output':
    'an earlier projection with this name had left its output, so this one may emit the same events a second time',
  metadata: 'KurrentDB also passes changes of stream metadata and deletions to $any, and this store does not',
  'no-source': 'the script has no source, so it gets no events',
  memory:
    'the script relies on something that KurrentDB keeps in memory between events, such as a global variable, or NaN, a Date or a shared object in the state; here only the JSON of the state lasts, so keep plain values there',
  'own-output':
    'the script emits events that it also selects; KurrentDB passes them to the script, and this store does not; handle them in a second projection',
  clock: 'the script reads the clock, which shows the time of the event here, and the current time in KurrentDB',
  'top-level-clock':
    'the top level reads the clock, which shows the year 1970 while the script chooses its source, event types and options; do not derive them from the time',
  collection:
    'a Map or Set appears as {}, and keeps its entries only in a small state without partitions; KurrentDB loses them at a restart; use an object or an array',
  'dead-link':
    'a link to a removed or unreadable event has reached no handler; KurrentDB may pass it to $any, without type and data',
  'foreign-link':
    "a link has led the script out of its source, with the owner's rights; whoever may append to the source can so pass it any event that the owner may read; if its readers must not see those, give it an owner with fewer rights, and reset it",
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
    'a $category- stream has links to first events, and events of the type $@ in KurrentDB; delete $stream_by_category with its output, and enable it again',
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
