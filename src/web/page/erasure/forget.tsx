/**
 * Forgets a person or a tenant: a selection, its dry run, a typed confirmation, and the outcome.
 *
 * Invariants:
 * - The selection is only in memory and in the bodies of requests. Its streams are not links,
 *   because their ids may contain it. The URL gets only a random id.
 * - The erasure sends the request of the dry run that is shown, and takes no later event.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { APPENDED_MEANWHILE, describeMatches, LOST_ANSWER, NO_MATCH } from '../../../domain/removal/erasure-advice.ts';
import { selectsNothing } from '../../../domain/removal/erasure-sum.ts';
import { describeTypeFields } from '../../../domain/removal/type-fields.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { OLD_LEADER, randomId } from '../core/api.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { CommandButton, CommandLine } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Facts, Text } from '../parts/text.tsx';
import { Reason, STAYS } from '../streams/removal.tsx';
import { nowMillis } from '../time.ts';
import { ErasureProgress } from './erasure-progress.tsx';
import { fieldFlags, FieldNames, fieldsAndReason } from './field-names.tsx';
import { Outcome } from './outcome.tsx';
import { PastErasures } from './past-erasures.tsx';
import { Limits, saveRequest } from './requests.tsx';
import { SelectionFields, selectionOf } from './selection.tsx';
import type { Selection } from './selection.tsx';
import { STREAMS_MAX, useErasure } from './use-erasure.tsx';
import type { Matches } from './use-erasure.tsx';

const STREAMS_SHOWN = 20;

interface DryRun extends Selection {
  readonly found: Matches;
  /** The names of the fields to erase. Without any, the events lose all their content. */
  readonly only: readonly string[];
  /** The value, or the tag without its kind. */
  readonly value: string;
  /** What the browser may keep. */
  readonly kept: { readonly reason: string; readonly requester: string };
}

/** Shows the form, or the erasure that the URL names if it belongs to this store. */
export function Forget({ params }: PageRoute): VNode {
  const { lineage = '', administrator } = useSession();
  const id = params.get('request');
  const position = (params.get('lineage') ?? '') === lineage ? params.get('position') : null;
  if (id === null && position === null) {
    return (
      <>
        <SelectionForm />
        {administrator && <PastErasures to={params.get('to') ?? ''} />}
      </>
    );
  }
  const title = id === null ? `Erasures up to position ${position}` : 'Your erasure';
  return (
    <div key={id ?? position} class="stack narrow">
      <Heading title={title} above={<a href={link('forget')}>Forget a person</a>} />
      <div class="card padded stack">
        {id === null ? <ErasureProgress position={Number(position)} scope="earlier" /> : <Outcome id={id} />}
      </div>
    </div>
  );
}

function SelectionForm(): VNode {
  const { user = '' } = useSession();
  const { run, progress } = useErasure(true);
  const [dryRun, setDryRun] = useState<DryRun | null>(null);
  const card = useRef<HTMLDivElement>(null);
  const submit = async (values: Values): Promise<void> => {
    const selection = selectionOf(values);
    // The dry run gets the reason too, so that it can warn if the reason contains the value.
    const request = { ...selection.request, ...fieldsAndReason(values), requestedBy: user };
    const value = values('value')
      .replace(/^[^:]*:(?=.)/, '')
      .trim()
      .toLowerCase();
    const unlessNamed = (text: string): string => (text.toLowerCase().includes(value) ? '' : text);
    const kept = { reason: unlessNamed(values('reason')), requester: unlessNamed(user) };
    const named = fieldFlags(values) ?? {};
    const shown = { flags: { ...selection.flags, ...named }, only: Object.values<string[]>(named).flat() };
    setDryRun({ ...selection, ...shown, request, value, kept, found: await run(request) });
  };
  const scanBox = card.current?.querySelector<HTMLInputElement>('[name=scan]:not(:checked)');
  const scan = (): void => {
    setDryRun(null);
    scanBox?.click();
    scanBox?.form?.requestSubmit();
  };
  const offer = scanBox && dryRun?.found.isUnscanned && (
    <button type="button" onClick={scan}>
      Scan for near matches
    </button>
  );
  const Result = dryRun && selectsNothing(dryRun.found) ? NoMatch : Confirmation;
  return (
    <>
      <Heading title="Forget a person" />
      <div class="card padded narrow" ref={card}>
        <Form submit={submit} button="Dry run">
          {(values) => (
            <>
              <p>First stop the writes for this person or tenant. The dry run shows what would be erased.</p>
              <SelectionFields values={values} />
              <FieldNames />
              <Reason />
              {progress}
            </>
          )}
        </Form>
      </div>
      {dryRun && (
        <Dialog
          title={Result === NoMatch ? 'No event matches' : 'Erase what the dry run found?'}
          onClose={() => setDryRun(null)}
          isReadFirst
        >
          <Result {...dryRun}>{offer}</Result>
        </Dialog>
      )}
    </>
  );
}

function NoMatch({ text, found, value, children }: DryRun & { children: ComponentChildren }): VNode {
  const { lineage } = useSession();
  const { warnings, earlierPosition: position } = found;
  return (
    <>
      <Facts as="list" of={[['Selection', <Text of={text} />]]} />
      <p>
        Nothing would be erased. Case matters, numbers must be written as they are stored, and there are no wildcards.
      </p>
      <Limits of={warnings.filter((warning) => warning !== NO_MATCH)} />
      <NearMatches found={found} value={value} />
      <div class="buttons">
        {position !== undefined && <a href={link('forget', { position, lineage })}>Follow the earlier erasures</a>}
        {children}
      </div>
    </>
  );
}

function Confirmation({
  request,
  text,
  flags,
  found,
  only,
  value,
  kept,
  children,
}: DryRun & { children: ComponentChildren }): VNode {
  const { lineage = '' } = useSession();
  const { run, progress } = useErasure(false);
  // All attempts in this dialog have the same selection, so they are one request.
  const [own] = useState(() => ({
    ...kept,
    id: randomId(),
    lineage,
    startedAt: '',
    expected: found.events,
    events: 0,
  }));
  const { length } = found.streamIds;
  const phrase = `erase ${found.events}`;
  const submit = async (values: Values): Promise<void> => {
    if (values('phrase').trim() !== phrase) throw new Error(`To erase these events, type “${phrase}”.`);
    if (found.erasureToken === undefined) throw new Error(OLD_LEADER);
    own.startedAt ||= new Date(nowMillis()).toISOString();
    const addPage = (events: number): void => {
      own.events += events;
      saveRequest({ ...own, warnings: found.warnings });
    };
    addPage(0);
    const erased = await run({ ...request, pageToken: found.erasureToken }, addPage);
    if (erased.appendedMeanwhile) {
      throw new Error(`Erased ${counted(own.events, 'event')}, but ${APPENDED_MEANWHILE} after a new dry run.`);
    }
    // After an interruption, only the dry run has seen all streams.
    const ofDryRun = [...(erased.mayHaveErasedMore ? [LOST_ANSWER] : []), ...found.warnings];
    const all = erased.events < found.events ? ofDryRun : erased.warnings;
    const warnings = all.filter((one) => one !== APPENDED_MEANWHILE);
    const isOwn = own.events > 0 || !selectsNothing(erased);
    saveRequest({ ...own, warnings, outcome: { position: erased.position, isOwn } });
    go(link('forget', { request: own.id }));
  };
  const beside = (): ComponentChildren => [
    progress === null && children,
    <CommandButton command={{ verb: 'erase --dry-run', flags: { ...flags } }} />,
  ];
  const facts: Parameters<typeof Facts>[0]['of'] = [
    ['Selection', <Text of={text} />],
    ['Found', <strong>{(length === STREAMS_MAX ? 'At least ' : '') + describeMatches(found)}</strong>],
  ];
  if (length > 0) facts.push(['Streams', <StreamIds of={found.streamIds} />]);
  for (const one of found.types ?? []) facts.push(['Type', <Text of={describeTypeFields(one)} />]);
  return (
    <Form danger submit={submit} button="Erase for good" beside={beside}>
      <Facts as="list" of={facts} />
      <Limits of={found.warnings} />
      <NearMatches found={found} value={value} />
      <p>
        You lose <Text of={only.join(', ') || 'the data, metadata and tags'} /> of the events that were found.{' '}
        {!('streamPrefix' in request) && 'Custom metadata of streams stays, unless a value selects it.'} {STAYS}
      </p>
      <Field label={`Type “${phrase}” to confirm`} name="phrase" required />
      {progress}
    </Form>
  );
}

/** A search in the page would put the value into the browser's history and the logs of proxies. */
function NearMatches({ found: { near }, value }: Pick<DryRun, 'found' | 'value'>): VNode | null {
  if ((near?.elsewhere ?? 0) + (near?.otherSpelling ?? 0) === 0) return null;
  return (
    <details>
      <summary>List the events that contain the value, including those that the erasure leaves</summary>
      <CommandLine command={{ verb: 'read', flags: { all: true, text: value } }} />
    </details>
  );
}

function StreamIds({ of }: { of: readonly string[] }): VNode {
  return (
    <span class="chips">
      {of.slice(0, STREAMS_SHOWN).map((streamId) => (
        <span class="chip">
          <Text of={streamId} />
        </span>
      ))}
      {of.length > STREAMS_SHOWN && <span class="note">and more, which the CLI command lists</span>}
    </span>
  );
}
