/**
 * Follows an erasure to the disks, and lists what remains to do. It keeps asking, so a server
 * projection leaves the list once it is reset.
 */
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { derivedData, OTHER_STREAMS, projectionLabel } from '../../../domain/removal/erasure-advice.ts';
import type { DerivedData, NamedProjections } from '../../../domain/removal/erasure-advice.ts';
import { remaindersIn } from '../../../domain/removal/erasure-remainders.ts';
import type { Remainder } from '../../../domain/removal/erasure-remainders.ts';
import { describeWork } from '../../../domain/removal/erasure-work.ts';
import type { ErasureWork } from '../../../domain/removal/erasure-work.ts';
import { get } from '../core/api.ts';
import { size } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { Await, Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';

const POLL_MILLIS = 1_000;
const CLAIMS = {
  whole: { tone: 'good', done: 'The content is gone from' },
  limited: { tone: 'plain', done: 'The selected content is gone from' },
  earlier: { tone: 'plain', done: 'Earlier erasures have been carried out on' },
} as const;

/** The status of an erasure. */
export interface Erasure extends NamedProjections {
  readonly done: boolean;
  readonly remainders?: readonly Remainder[];
  readonly kept?: readonly string[];
  readonly caveat?: string;
  readonly pendingProjections?: readonly string[];
  readonly members: readonly {
    readonly name: string;
    readonly done: boolean;
    readonly active: boolean;
    readonly work?: ErasureWork;
  }[];
  readonly archive?: { readonly done: boolean; readonly error: string; readonly caveat: string };
}

interface ProgressProps {
  position: number;
  /** `limited`: warnings say that it leaves events. `earlier`: it is no request of this user. */
  scope?: 'whole' | 'limited' | 'earlier';
  /** Called when the user sees that it is done. `isClean` says that nothing is left. */
  onDone?: (isClean: boolean) => void;
}

/** Shows the status of the erasure at `position`, which covers all earlier ones. */
export function ErasureProgress({ position, scope = 'whole', onDone }: ProgressProps): VNode {
  const loaded = useLoad((signal) => get<Erasure>(`erasures/${position}`, {}, signal), position, POLL_MILLIS);
  const isClean = scope === 'whole' && loaded.value?.done === true && !mayKeepCopies(loaded.value);
  useEffect(() => (loaded.value?.done ? onDone?.(isClean) : undefined), [loaded.value?.done, isClean]);
  return (
    <Await on={loaded}>
      {(erasure) => (
        <>
          <Disks erasure={erasure} position={position} scope={scope} />
          <h2>What remains to do</h2>
          <ul class="sentences">
            {derivedData(erasure, position).map((data) => (
              <Derived {...data} />
            ))}
            <li>{OTHER_STREAMS}.</li>
            <li>Remove the data from your read models and caches, and tell the receivers of webhooks.</li>
            <li>Renew or wipe exports, copies of the store, and backups other than the continuous archive.</li>
            <li>Erase snapshot streams that were deleted, and wipe the disks of removed members.</li>
          </ul>
          {erasure.kept && <p class="note">The store keeps {erasure.kept.join('; ')}.</p>}
        </>
      )}
    </Await>
  );
}

function Derived({ text, step }: DerivedData): VNode {
  const { mayChangeProjection } = useSession();
  const reset = (name: string): VNode | string =>
    mayChangeProjection(name) ? (
      <a href={link('projection', { name })}>Open the projection to reset it</a>
    ) : (
      'Ask an administrator to reset it.'
    );
  return (
    <li>
      <Text of={`${text}. `} />
      {step && ('reset' in step ? reset(step.reset) : <a href={link('events', step)}>Show its output</a>)}
    </li>
  );
}

/** Returns whether a projection, an archive or a database may keep something of a done erasure. */
export function mayKeepCopies(erasure: Erasure): boolean {
  const isLeft = remaindersIn(erasure).length + derivedData(erasure, 0).length > 0;
  return isLeft || [erasure.caveat, erasure.archive?.caveat].some(Boolean);
}

function Disks({ erasure, position, scope = 'whole' }: ProgressProps & { erasure: Erasure }): VNode {
  const { members, archive, caveat, pendingProjections = [], sweepingProjections = [] } = erasure;
  const remainders = remaindersIn(erasure);
  if (remainders.some(({ name }) => erasure.done || name === '')) {
    return (
      <Notice tone="warning" title="The events are erased, but the store may still have their data">
        {remainders.map(({ text }) => (
          <p>
            <Text of={`${text}.`} />
          </p>
        ))}
      </Notice>
    );
  }
  if (erasure.done && sweepingProjections.length === 0) {
    const place = caveat ? 'the database' : 'the disks of all members';
    const caveats = [caveat && `But ${caveat}.`, archive?.caveat && `The archive may keep it: ${archive.caveat}`];
    const kept = caveats.filter(Boolean).join(' ');
    const { tone, done } = CLAIMS[scope];
    return (
      <Notice tone={mayKeepCopies(erasure) ? 'warning' : tone} title={`${done} ${place}`}>
        {kept && <Text of={kept} />}
      </Notice>
    );
  }
  const busy = members.flatMap(({ name, done, active, work }) => {
    if (work !== undefined) return `${name} (${describeWork(work, size)})`;
    return done ? [] : [active ? name : `${name} (does not answer)`];
  });
  busy.push(...[...pendingProjections, ...sweepingProjections].map((name) => projectionLabel(name)));
  if (archive?.done === false) busy.push(archive.error === '' ? 'the archive' : `the archive (${archive.error})`);
  return (
    <Notice
      tone="plain"
      title={
        scope === 'earlier' ? 'Earlier erasures are still in progress' : 'No reader sees the erased content any more'
      }
    >
      The content is still being removed from <Text of={busy.join(', ') || 'the disks'} />. That goes on if you leave;{' '}
      <code>graveyar stream erasure {position}</code> shows the progress too.
    </Notice>
  );
}
