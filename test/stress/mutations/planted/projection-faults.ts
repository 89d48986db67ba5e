/**
 * Faults in how server projections store, repeat and erase.
 */
import type { PlantedFault } from '../fault.ts';

const ONCE = { scenario: 'server projections handle each event once' } as const;
const REST = { scenario: 'server projections come to rest' } as const;
const FORGET = { scenario: 'server projections forget erased events' } as const;

export const PROJECTION_FAULTS: readonly PlantedFault[] = [
  {
    name: 'any-namesake-inherits-projections',
    mistake: 'a user whom the operator did not make inherits the projections of a GraveyarUser',
    find: 'directory.user(user)?.roles.includes(declaredRoleOf(user)) === true',
    replace: 'directory.user(user) !== null',
    caughtBy: { file: 'unit/security/owner.test.ts', test: 'follows a namesake' },
  },
  {
    name: 'projection-unfenced',
    mistake: 'a deposed leader can still store what a projection has emitted',
    find: 'checkpointPart(this.#name, next, this.#fence)',
    replace: "checkpointPart(this.#name, next, { kind: 'any' })",
    caughtBy: ONCE,
  },
  {
    name: 'projection-output-apart',
    mistake: 'the checkpoint of a projection is stored before its output',
    find: 'await this.#progress.commit({ ...change, ...origins }, parts,',
    replace: 'await this.#progress.commit(change); await this.#progress.commit(origins, parts,',
    caughtBy: ONCE,
  },
  {
    name: 'projection-cache-outdated',
    mistake: 'the cache keeps a state that a transaction has replaced',
    find: 'for (const [partition, state] of transaction.states) this.states.remember(partition, state);',
    replace: '',
    caughtBy: ONCE,
  },
  {
    name: 'projections-feed-each-other',
    mistake: 'output names only its author, so two projections answer each other for ever',
    find: 'tag.startsWith(AUTHOR_TAG) || tag.startsWith(VIA_TAG)',
    replace: 'tag.startsWith(AUTHOR_TAG)',
    caughtBy: REST,
  },
  {
    name: 'projection-checkpoint-feeds-itself',
    mistake: 'a projection stores that it has passed its own checkpoint',
    find: 'const UNSTORED_MAX = 10_000;',
    replace: 'const UNSTORED_MAX = 1;',
    caughtBy: REST,
  },
  {
    name: 'projection-rebuild-keeps-old-states',
    mistake: 'an erasure reaches only the newest state of a partition',
    find: 'erasurePart({ ...origin, partition }, streamId, null)',
    replace: 'erasurePart({ ...origin, partition }, streamId, [[1, 1]])',
    caughtBy: FORGET,
  },
  {
    name: 'projection-rebuild-runs-ahead',
    mistake: 'a rebuilt partition has events that the projection will handle again',
    find: 'event.position < this.end && feed.selects(event)',
    replace: 'feed.selects(event)',
    caughtBy: FORGET,
  },
  {
    name: 'projection-reset-erases-foreign-events',
    mistake: "a reset erases an application's event that has copied a tag",
    find: 'return hasOutputId(definition, event.id, event.streamId) && event.tags',
    replace: 'return event.tags',
    caughtBy: FORGET,
  },
  {
    name: 'projection-round-misses-states',
    mistake: 'a round does not see the states that are still being committed',
    find: 'this.#committing?.states.get(partition) ?? states.cached(partition)',
    replace: 'states.cached(partition)',
    caughtBy: { scenario: 'server projections catch up' },
  },
  {
    name: 'projection-drops-rest-of-batch',
    mistake: 'the events for which a transaction had no room reach no later round',
    find: 'reader.putBack(batch, this.end);',
    replace: '',
    caughtBy: { file: 'integration/projections/rounds.test.ts', test: 'handles each event once' },
  },
  {
    name: 'deleted-partition-keeps-state',
    mistake: 'a deleted partition leaves a state beside its marker',
    find: 'await this.#progress.commit({}, removals);',
    replace: ';',
    caughtBy: { file: 'integration/projections/removals.test.ts', test: 'old states the reset finds' },
  },
];
