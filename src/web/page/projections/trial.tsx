/**
 * Tries a script on the store's events, and shows the state after each of them.
 *
 * Invariant: states and logs quote events, so they go when one of these is erased or removed.
 */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { trialEnding } from '../../../domain/projection-trial.ts';
import type { ServerProjectionTrial } from '../../../domain/projection-trial.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { get, send } from '../core/api.ts';
import { parseCount } from '../core/format.ts';
import { useLoad } from '../core/use-load.ts';
import { CHECK_MILLIS } from '../events/event-window.ts';
import { lookUp, PAGE_EVENTS, readPage } from '../events/read-events.ts';
import type { EventName } from '../events/read-events.ts';
import { Check, Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Await, Notice } from '../parts/states.tsx';
import type { Draft } from './drafts.ts';
import { Fault, Lines, Warnings } from './projection-parts.tsx';
import type { Projection } from './projections.tsx';
import { Steps } from './trial-steps.tsx';

interface Answer extends Omit<ServerProjectionTrial, 'error' | 'fault'>, Pick<Projection, 'error' | 'fault'> {
  /** The projection with whose states the trial began. */
  readonly resumed?: string | undefined;
}

interface TrialProps {
  draft: Draft;
  /** The position at which the saved projection is faulted. */
  faultAt: number | undefined;
  onError: (error: unknown) => never;
  onFault: (line: number | undefined) => void;
}

/** The form that tries the draft, and the outcome of the last trial. */
export function Trial({ draft, faultAt, onError, onFault }: TrialProps): VNode {
  const [last, setLast] = useState<{ draft: Draft; answer: Answer } | null>(null);
  const submit = async (values: Values): Promise<void> => {
    const { script, emit, kurrentRules } = draft;
    const name = draft.name || 'unnamed';
    const resume = values('resume') !== '' || undefined;
    const from = parseCount(values('from'), 'the position');
    const limit = parseCount(values('limit'), 'the number of events');
    const body = { script, emit, kurrentRules, from, limit, resume };
    setLast(null);
    const answer = await send<Answer>('POST', 'projections/-/try', { name }, body).catch(onError);
    setLast({ draft, answer: { ...answer, resumed: resume && name } });
    onFault(answer.fault?.line);
  };
  return (
    <section class="stack trial" aria-label="Trial">
      <div>
        <h2>Try it on real events</h2>
        <p class="note">A trial stores nothing. From a position, it begins with empty states.</p>
      </div>
      <Form key={faultAt} button="Try" submit={submit}>
        {(values) => (
          <>
            {faultAt !== undefined && (
              <Check name="resume" checked>
                Begin at the failed event, with the saved states
              </Check>
            )}
            {values('resume') === '' && <Field label="From position" name="from" value={0} />}
            <Field label="Events at most" name="limit" value={PAGE_EVENTS} />
          </>
        )}
      </Form>
      {last && last.draft !== draft && <Notice tone="plain" title="You have made changes since this trial" />}
      {last && <Outcome {...last.answer} />}
    </section>
  );
}

function Outcome(answer: Answer): VNode {
  const { steps, fault, faultLogs, warnings } = answer;
  // A deletion has no event. Only a look tells whether the fault is at a deletion.
  const handled = steps.filter(({ type }) => type !== '$deleted');
  const found = useRef(handled.length);
  const targets = useRef<EventName[] | null>(null);
  const savedStates = useRef<string | null>(null);
  const areIntact = async (signal: AbortSignal): Promise<boolean> => {
    // The saved states have the content of earlier events, and an erasure changes them.
    const states = await savedStatesOf(answer, signal);
    savedStates.current ??= states;
    if (states !== savedStates.current) return false;
    const events = await lookUp(fault ? [...handled, fault] : handled, signal);
    const links = events.filter(({ type }) => type === '$>');
    targets.current ??= await targetsOf(links, signal);
    events.push(...(await lookUp(targets.current, signal)));
    found.current = Math.max(found.current, events.length);
    return events.length >= found.current && !events.some(({ erased }) => erased);
  };
  const intact = useLoad(areIntact, null, CHECK_MILLIS);
  if (intact.value === false) {
    return (
      <Notice
        tone="warning"
        title="An event of this trial was erased or removed, or a saved state has changed. Try the script again."
      />
    );
  }
  return (
    <Await on={intact}>
      {() => (
        <>
          <Fault title="The script has failed" {...answer} />
          <Lines title="Log of the failed event" lines={faultLogs} />
          <Warnings of={warnings} />
          <p role="status">
            The script has handled {counted(steps.length, 'event')}. {trialEnding(answer)}
          </p>
          {steps.length > 0 && <Steps steps={steps} />}
        </>
      )}
    </Await>
  );
}

async function savedStatesOf({ resumed: name, steps }: Answer, signal: AbortSignal): Promise<string> {
  let all = '';
  for (const partition of new Set(name === undefined ? [] : steps.map((step) => step.partition))) {
    const query = { name, partition, payloads: 'text' };
    all += (await get<{ stateText?: string }>('projections/-/state', query, signal)).stateText ?? '';
  }
  return all;
}

/** A step names its link, but the script has got the content of the link's target. */
async function targetsOf(links: readonly EventName[], signal: AbortSignal): Promise<EventName[]> {
  const targets: EventName[] = [];
  for (const { streamId, revision } of links) {
    const source = { streamId, payloadBytesMax: Number.MAX_SAFE_INTEGER };
    const { events } = await readPage(source, revision, { limit: 1 }, signal);
    const [, digits, target] = /^(\d+)@(.+)$/s.exec(events[0]?.dataText ?? '') ?? [];
    if (target !== undefined) targets.push({ streamId: target, revision: Number(digits) });
  }
  return targets;
}
