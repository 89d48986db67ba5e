/**
 * Forgets a person or a tenant: a selection, its dry run, a typed confirmation, and the outcome.
 *
 * Invariants:
 * - The selection is only in memory and in the bodies of requests. Its streams are not links,
 *   because their ids may contain it. The URL gets only the position of the erasure.
 * - The erasure sends the request of the dry run that is shown, and never reads the fields again.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { describeMatches, NO_MATCH } from '../../../domain/removal/erasure-advice.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Notice } from '../parts/states.tsx';
import { Facts, Text } from '../parts/text.tsx';
import { Reason, STAYS } from '../streams/removal.tsx';
import { ErasureProgress } from './erasure-progress.tsx';
import { SelectionFields, selectionOf } from './selection.tsx';
import type { Selection } from './selection.tsx';
import { STREAMS_MAX, useErasure } from './use-erasure.tsx';
import type { Matches } from './use-erasure.tsx';

const STREAMS_SHOWN = 20;

interface DryRun extends Selection {
  readonly found: Matches;
}

/** What is kept of an erasure. It has nothing of the selection. */
interface Outcome extends Pick<Matches, 'events' | 'warnings'> {
  readonly position: number;
  readonly expected: number;
}

/** Shows the form, or the erasure that the URL names if it belongs to this store. */
export function Forget({ params }: PageRoute): VNode {
  const { lineage = '' } = useSession();
  const [outcome, setOutcome] = useState<Outcome | null>(null);
  const isErased = params.has('position') && (params.get('lineage') ?? '') === lineage;
  const position = Number(params.get('position'));
  const onErased = (erased: Outcome): void => {
    setOutcome(erased);
    go(link('forget', { position: erased.position, lineage }));
  };
  return isErased ? (
    <div key="erased" class="stack narrow">
      <Heading title={`Erasure ${position}`} above={<a href={link('forget')}>Forget a person</a>} />
      <div class="card padded stack">
        {outcome?.position === position && (
          <p>
            <strong>Erased {counted(outcome.events, 'event')}.</strong>
            {outcome.events !== outcome.expected &&
              ` The dry run found ${grouped(outcome.expected)}. The store has changed since, or an interrupted attempt has erased the others.`}
          </p>
        )}
        <ErasureProgress key={position} position={position} />
        {outcome?.position === position && <Warnings of={outcome.warnings} />}
      </div>
    </div>
  ) : (
    <SelectionForm onErased={onErased} />
  );
}

function SelectionForm({ onErased }: { onErased: (outcome: Outcome) => void }): VNode {
  const { user } = useSession();
  const { run, progress } = useErasure(true);
  const [dryRun, setDryRun] = useState<DryRun | null>(null);
  const submit = async (values: Values): Promise<void> => {
    const selection = selectionOf(values);
    // The dry run gets the reason too, so that it can warn if the reason contains the value.
    const request = { ...selection.request, reason: values('reason'), requestedBy: user };
    setDryRun({ ...selection, request, found: await run(request) });
  };
  return (
    <>
      <Heading title="Forget a person" />
      <div class="card padded narrow">
        <Form submit={submit} button="Dry run">
          {(values) => (
            <>
              <p>First stop the writes for this person or tenant. The dry run shows what would be erased.</p>
              <SelectionFields values={values} />
              <Reason />
              {progress}
            </>
          )}
        </Form>
      </div>
      {dryRun && (
        <Dialog title="Erase what the dry run found?" onClose={() => setDryRun(null)} isReadFirst>
          <Confirmation {...dryRun} onErased={onErased} />
        </Dialog>
      )}
    </>
  );
}

function Confirmation(props: DryRun & { onErased: (outcome: Outcome) => void }): VNode {
  const { request, text, flags, found, onErased } = props;
  const { run, progress } = useErasure(false);
  const { length } = found.streamIds;
  const phrase = `erase ${found.events}`;
  const submit = async (values: Values): Promise<void> => {
    if (values('phrase').trim() !== phrase) throw new Error(`To erase these events, type “${phrase}”.`);
    const { events, warnings, position, appendedMeanwhile } = await run(request);
    if (appendedMeanwhile) {
      const advice = 'matching events were appended meanwhile. Stop their writer, and erase again.';
      throw new Error(`Erased ${counted(events, 'event')}, but ${advice}`);
    }
    if (position === undefined) throw new Error('Nothing was erased, and there is no earlier erasure to wait for.');
    onErased({ events, warnings, position, expected: found.events });
  };
  const command = (): VNode => <CommandButton command={{ verb: 'erase --dry-run', flags: { ...flags } }} />;
  const facts: Parameters<typeof Facts>[0]['of'] = [
    ['Selection', <Text of={text} />],
    ['Found', <strong>{(length === STREAMS_MAX ? 'At least ' : '') + describeMatches(found.events, length)}</strong>],
  ];
  if (length > 0) facts.push(['Streams', <StreamIds of={found.streamIds} />]);
  return (
    <Form danger submit={submit} button="Erase for good" beside={command}>
      <Facts as="list" of={facts} />
      <Warnings of={found.events + length === 0 ? [NO_MATCH, ...found.warnings] : found.warnings} />
      <p>You lose the data, metadata and tags of all events that match when you confirm. {STAYS}</p>
      <Field label={`Type “${phrase}” to confirm`} name="phrase" required />
      {progress}
    </Form>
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

function Warnings({ of }: { of: readonly string[] }): VNode | null {
  if (of.length === 0) return null;
  return (
    <Notice tone="warning" title="Limits of this erasure">
      <ul class="sentences">
        {of.map((warning) => (
          <li>
            <Text of={warning.replace(/\.?$/, '.')} />
          </li>
        ))}
      </ul>
    </Notice>
  );
}
