/**
 * Tries a script on the store's events, and shows the state after each of them.
 *
 * Invariant: states and logs quote events, so they go when one of these is erased or removed.
 */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { trialEnding } from '../../../domain/projection-trial.ts';
import type { ServerProjectionStep as Step, ServerProjectionTrial } from '../../../domain/projection-trial.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { send } from '../core/api.ts';
import { grouped, parseCount } from '../core/format.ts';
import { here } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { PREVIEW_BYTES } from '../events/event-cells.tsx';
import { CHECK_MILLIS } from '../events/event-window.ts';
import { Payload } from '../events/payload.tsx';
import { lookUp, PAGE_EVENTS, readPage } from '../events/read-events.ts';
import type { EventName } from '../events/read-events.ts';
import { Dialog } from '../parts/dialog.tsx';
import { Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Await, Notice } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Facts, Text } from '../parts/text.tsx';
import type { Draft } from './drafts.ts';
import { Fault, Lines, Warnings } from './projection-parts.tsx';
import type { Projection } from './projections.tsx';

type Answer = Omit<ServerProjectionTrial, 'error' | 'fault'> & Pick<Projection, 'error' | 'fault'>;

interface TrialProps {
  draft: Draft;
  onError: (error: unknown) => never;
  onFault: (line: number | undefined) => void;
}

/** The form that tries the draft, and the outcome of the last trial. */
export function Trial({ draft, onError, onFault }: TrialProps): VNode {
  const [last, setLast] = useState<{ draft: Draft; answer: Answer } | null>(null);
  const submit = async (values: Values): Promise<void> => {
    const { name, script, emit, kurrentRules } = draft;
    if (name === '') throw new Error('give the projection a name first');
    const from = parseCount(values('from'), 'the position');
    const limit = parseCount(values('limit'), 'the number of events');
    const body = { script, emit, kurrentRules, from, limit };
    setLast(null);
    const answer = await send<Answer>('POST', 'projections/-/try', { name }, body).catch(onError);
    setLast({ draft, answer });
    onFault(answer.fault?.line);
  };
  return (
    <section class="stack trial" aria-label="Trial">
      <div>
        <h2>Try it on real events</h2>
        <p class="note">A trial begins with empty states, and stores nothing.</p>
      </div>
      <Form button="Try" submit={submit}>
        <Field label="From position" name="from" value={0} />
        <Field label="Events at most" name="limit" value={PAGE_EVENTS} />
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
  const areIntact = async (signal: AbortSignal): Promise<boolean> => {
    const events = await lookUp(fault ? [...handled, fault] : handled, signal);
    const links = events.filter(({ type }) => type === '$>');
    targets.current ??= await targetsOf(links, signal);
    events.push(...(await lookUp(targets.current, signal)));
    found.current = Math.max(found.current, events.length);
    return events.length >= found.current && !events.some(({ erased }) => erased);
  };
  const intact = useLoad(areIntact, null, CHECK_MILLIS);
  if (intact.value === false) {
    return <Notice tone="warning" title="An event of this trial was erased or removed. Try the script again." />;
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

function Steps({ steps }: Pick<Answer, 'steps'>): VNode {
  const [first, setFirst] = useState(0);
  const [open, setOpen] = useState<Step | undefined>(undefined);
  const end = first + PAGE_EVENTS;
  const eventLink = ({ streamId, revision, position }: Step): VNode => (
    <a href={here({ stream: streamId, revision })}>{grouped(position)}</a>
  );
  return (
    <>
      {steps.length > PAGE_EVENTS && (
        <div class="pager">
          <button disabled={first === 0} onClick={() => setFirst(first - PAGE_EVENTS)}>
            Earlier
          </button>
          <button disabled={end >= steps.length} onClick={() => setFirst(end)}>
            Later
          </button>
        </div>
      )}
      <Table
        label="The state after each event"
        rows={steps.slice(first, end)}
        keyOf={(_, at) => at}
        current={open}
        columns={[
          ['Position', (step) => (step.type === '$deleted' ? grouped(step.position) : eventLink(step)), 'place'],
          ['Type', ({ type }) => <Text of={type} />, 'short'],
          steps.some(({ partition }) => partition !== '') && [
            'Partition',
            ({ partition }) => <Text of={partition} />,
            'short',
          ],
          ['State', ({ state }) => <Text of={shortened(state)} />, 'state'],
          ['Emitted', ({ emitted }) => grouped(emitted.length), 'number'],
          ['Logged', ({ logs }) => grouped(logs.length), 'number'],
          ['Actions', (step) => <button onClick={() => setOpen(step)}>Details</button>, 'actions'],
        ]}
      />
      {open && (
        <Dialog drawer title={`After position ${grouped(open.position)}`} onClose={() => setOpen(undefined)}>
          <Details {...open} />
        </Dialog>
      )}
    </>
  );
}

function shortened(text: string): string {
  return text.length > PREVIEW_BYTES ? `${text.slice(0, PREVIEW_BYTES)}…` : text;
}

function Details({ streamId, type, partition, state, result, sharedState, emitted, logs }: Step): VNode {
  const shown = emitted.slice(0, PAGE_EVENTS);
  return (
    <>
      <Facts
        as="list"
        of={[
          ['Type', <Text of={type} />],
          ['Stream', <Text of={streamId} />],
          ['Partition', <Text of={partition || 'none'} />],
        ]}
      />
      <Payload title="State" file="state" text={state} base64={undefined} />
      {result !== state && <Payload title="Result" file="result" text={result} base64={undefined} />}
      <Payload title="Shared state" file="shared-state" text={sharedState} base64={undefined} />
      <Lines
        title={shown.length < emitted.length ? `Would emit (the first ${shown.length})` : 'Would emit'}
        lines={shown.map(
          (one) => `${one.type} to ${one.streamId}\ndata: ${one.data}\nmetadata: ${one.metadata || 'none'}`,
        )}
      />
      <Lines title="Log" lines={logs} />
    </>
  );
}
