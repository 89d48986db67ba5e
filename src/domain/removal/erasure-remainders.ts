/**
 * What the store still has when an erasure is done. A wait fails while there is such a remainder,
 * unless its caller has accepted that remainder by name. Pure.
 */
import { describeRemovedOutput, projectionLabel } from './erasure-advice.ts';
import type { NamedProjections } from './erasure-advice.ts';
import { HIDDEN_NAME } from './erasure.ts';
import type { Unreached } from './erasure.ts';

/** Data that the store may still have. */
export interface Remainder {
  /**
   * The name by which a caller accepts it: `projection:NAME`, `output:NAME` or `lineage:ID`. It is
   * empty if the erasure has not reached all data, which nobody can accept.
   */
  readonly name: string;
  /** What remains, what removes it, and what that loses. */
  readonly text: string;
}

/** What no erasure removes. */
export const KEPT = [
  'the id, ACL and retention of each stream',
  'the id, type, position and time of each event',
  "the reason for the erasure, and the requester's name",
];

/** What an erasure of fields leaves besides. */
export const KEPT_FIELDS = 'the other fields and tags, custom metadata, and the names of the erased fields';

/** Why a request has left data. */
export const UNREACHED: Readonly<Record<Unreached, string>> = {
  members:
    'removed events, custom metadata and the reasons of parked events may stay, because a member runs or ran a release before 0.9.0: repeat the erasure when all members are upgraded',
  archive:
    'removed events may stay, because the archive could not be read: "graveyar cluster status" and the log of the leader say why; repeat the erasure when the archive works',
};

/** The start of each report of remainders. */
export const INCOMPLETE = 'the events are erased, but the store may still have their data';

const NAME = /^(?:projection|output|lineage):./u;
const ASK = 'ask an administrator, because its name is hidden from you';

/** Returns whether a remainder can have this name. */
export function isRemainderName(name: string): boolean {
  return NAME.test(name);
}

/** Returns the remainders of an answer. A leader that names nothing as kept is too old to know. */
export function remaindersIn(answer: {
  readonly remainders?: readonly Remainder[];
  readonly kept?: readonly string[];
}): readonly Remainder[] {
  return answer.kept?.length ? (answer.remainders ?? []) : remaindersOf({}, [], 'members');
}

/** Lists the remainders in the order in which to remove them. A sweep is none, because it ends. */
export function remaindersOf(named: NamedProjections, lineages: readonly string[], unreached?: Unreached): Remainder[] {
  const { projectionsToReset = [], sweepingProjections = [], deletedProjections = [], removedOutput = [] } = named;
  const remainder = (kind: string, name: string, what: string, remedy: string): Remainder => ({
    name: `${kind}:${name}`,
    text: `${what}: ${name === HIDDEN_NAME ? ASK : remedy}`,
  });
  return [
    ...(unreached === undefined ? [] : [{ name: '', text: UNREACHED[unreached] }]),
    ...projectionsToReset
      .filter((name) => !sweepingProjections.includes(name))
      .map((name) =>
        remainder(
          'projection',
          name,
          `${projectionLabel(name)} may hold derived data`,
          `run "graveyar projections reset '${name}'", which emits its events again, and loses what it has derived from deleted or expired events`,
        ),
      ),
    ...deletedProjections.map((name) =>
      remainder(
        'output',
        name,
        `the output of ${projectionLabel(name, 'deleted server projection')} may hold derived data`,
        `erase what "graveyar read --all --tag '$projection:${name}'" shows, which loses that output for good`,
      ),
    ),
    ...removedOutput.map((one) =>
      remainder(
        'output',
        one.projection,
        describeRemovedOutput(one),
        'after that erasure, none of these events can be restored or brought back from a backup',
      ),
    ),
    ...lineages.map((lineage) =>
      remainder(
        'lineage',
        lineage,
        `${lineage === HIDDEN_NAME ? 'another lineage' : `lineage ${lineage}`} in the archive's target still has the erased content`,
        'if the store of that lineage no longer exists, run "graveyar backup retire", or remove the folder of the lineage; a restore of that lineage then lacks the erased events too',
      ),
    ),
  ];
}
