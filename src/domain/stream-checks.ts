/**
 * Decides the checks of an append. Unlike an expected version, a check treats a deleted or
 * tombstoned stream as one that never existed, and all failed checks are reported. Pure.
 */
import type { StreamCheck } from './append.ts';
import type { DecisionView } from './decision-view.ts';
import { StoreError } from './errors.ts';
import { checkVersion, holdsByMetadata } from './expected-version.ts';
import { streamExists } from './removal/retention.ts';

/** A check that does not hold. */
export interface FailedCheck {
  /** Its index among the checks of the append. */
  readonly index: number;
  readonly error: StoreError<'WRONG_EXPECTED_VERSION'>;
  /** The last revision of the stream, or why it has none. */
  readonly actual: number | 'missing' | 'deleted' | 'tombstoned';
}

/** The error of the first failed check, with a list of all. */
export class ChecksFailed extends StoreError<'WRONG_EXPECTED_VERSION'> {
  readonly failed: readonly FailedCheck[];

  constructor({ error }: FailedCheck, failed: readonly FailedCheck[]) {
    super(error.code, error.message, error.details);
    this.failed = failed;
  }
}

/** Null when all checks hold. */
export function decideChecks(checks: readonly StreamCheck[], view: DecisionView): ChecksFailed | null {
  const failed = checks.flatMap(({ streamId, expectedVersion }, index) => {
    if (holdsByMetadata(expectedVersion, streamId, view)) return [];
    const actual = stateOf(streamId, view);
    const revision = typeof actual === 'number' ? actual : null;
    const error = checkVersion(expectedVersion, streamId, revision, view.retention(streamId));
    return error === null ? [] : [{ index, error, actual }];
  });
  const [first] = failed;
  return first === undefined ? null : new ChecksFailed(first, failed);
}

function stateOf(streamId: string, view: DecisionView): FailedCheck['actual'] {
  const retention = view.retention(streamId);
  if (retention.state === 'tombstoned') return 'tombstoned';
  const lastRevision = view.stream(streamId)?.head.lastRevision;
  if (lastRevision === undefined) return 'missing';
  return streamExists(retention, lastRevision) ? lastRevision : 'deleted';
}
