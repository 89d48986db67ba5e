/**
 * Creates or edits a server projection.
 *
 * Invariant: saving replaces only a version that the user has seen, and nothing that others do to
 * the projection replaces the user's text.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { changesInit, INIT_CHANGED } from '../../../domain/projection-init.ts';
import { get, HttpApiError, randomId, send, unless } from '../core/api.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { Action } from '../parts/dialog.tsx';
import { Check, Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Notice } from '../parts/states.tsx';
import { Help, Text } from '../parts/text.tsx';
import { draftKey, dropDraft, keepDraft, readDraft } from './drafts.ts';
import type { Draft } from './drafts.ts';
import { Declared, Differences, Fault } from './projection-parts.tsx';
import { POLL_MILLIS } from './projections.tsx';
import type { Projection } from './projections.tsx';
import { ScriptField } from './script-field.tsx';
import { Trial } from './trial.tsx';

const EXAMPLE = `fromCategory('orders').foreachStream().when({
  $init: () => ({ events: 0 }),
  $any(state, event) {
    state.events += 1;
  },
});
`;
const HELP = {
  "fromCategory('carts')": 'reads the streams carts-1, carts-2 and so on; fromStream(id) and fromAll() work too',
  '.foreachStream()': 'keeps a state for each stream, and .partitionBy((event) => key) one for each key',
  '.when({ … })': 'has a handler for each event type, and $any for all other types',
  '$init: () => ({ sum: 0 })': 'returns the first state',
  "'order-paid'(state, event) { … }": 'changes the state; an event has data, metadata, streamId and eventType',
  'emit(stream, type, data)': 'appends an event, and log(text) writes to the log of the projection',
};

interface DraftFormProps {
  name: string;
  /** Undefined if there is no such projection. */
  saved: Projection | undefined;
  onDiscard: () => void;
}

/** Edits the projection with this name, or a new one if the name is empty. */
export function ProjectionEditor({ name }: { name: string }): VNode {
  const [discards, setDiscards] = useState(0);
  const load = async (signal: AbortSignal): Promise<{ projection: Projection } | null> => {
    if (name === '') return null;
    return get<{ projection: Projection }>('projections/-', { name }, signal).catch(unless('PROJECTION_NOT_FOUND'));
  };
  const loaded = useLoad(load, name, POLL_MILLIS);
  return (
    <>
      {name === '' ? (
        <Heading title="New server projection" above={<a href={link('projections')}>Server projections</a>} />
      ) : (
        <Heading title={`Edit ${name}`} above={<a href={link('projection', { name })}>Back to the projection</a>} />
      )}
      <Await on={loaded}>
        {(answer) => (
          <DraftForm
            key={discards}
            name={name}
            saved={answer?.projection}
            onDiscard={() => setDiscards(discards + 1)}
          />
        )}
      </Await>
    </>
  );
}

function DraftForm({ name, saved, onDiscard }: DraftFormProps): VNode {
  const key = draftKey(useSession(), name);
  const [untouched] = useState((): Draft => {
    // The log and the error may quote events, so they must stay out of the browser's storage.
    const { script = EXAMPLE, emit = false, kurrentRules = false, etag = '' } = saved ?? {};
    return { name, script, emit, kurrentRules, etag };
  });
  const [draft, setDraft] = useState(() => readDraft(key) ?? untouched);
  const [isKept, setKept] = useState(true);
  const [marked, setMarked] = useState(draft.script === saved?.script ? saved.fault?.line : undefined);
  useLayoutEffect(() => {
    if (draft !== untouched) setKept(keepDraft(key, draft));
  }, [draft]);
  const change = (changes: Partial<Draft>): void => setDraft((last) => ({ ...last, ...changes }));
  const onInput = ({ target }: Event): void => {
    const input = target as HTMLInputElement;
    change({ [input.name]: input.type === 'checkbox' ? input.checked : input.value });
  };
  const onChange = (script: string): void => {
    change({ script });
    setMarked(undefined);
  };
  // The user may go on typing while the server checks the script.
  const newest = useRef(draft);
  newest.current = draft;
  const mark = (line: number | undefined): void => {
    if (newest.current.script === draft.script) setMarked(line);
  };
  const markError = (error: unknown): never => {
    if (error instanceof HttpApiError && error.details.line !== undefined) mark(error.details.line);
    throw error;
  };
  const discard = (): Promise<string> => {
    dropDraft(key);
    onDiscard();
    return Promise.resolve('Your changes were discarded');
  };
  const isOvertaken = saved !== undefined && saved.etag !== draft.etag;
  return (
    <>
      {saved && <Declared {...saved} />}
      {saved && <Fault title={`The saved projection is ${saved.status}`} {...saved} />}
      {!saved && name !== '' && <Notice tone="warning" title="This projection does not exist, or was deleted" />}
      {!isKept && <Notice tone="warning" title="The browser's storage is full, so a reload would lose your changes" />}
      {isOvertaken && <Overtaken saved={saved} own={draft.script} onAccept={() => change({ etag: saved.etag })} />}
      <div class="columns workbench">
        <div class="stack">
          {name === '' && (
            <div onInput={onInput}>
              <Field label="Name" name="name" value={draft.name} />
            </div>
          )}
          <ScriptField text={draft.script} onChange={onChange} marked={marked} />
          <div class="toolbar">
            <Options {...draft} onInput={onInput} />
            <div class="buttons">
              {(draft !== untouched || isOvertaken) && (
                <Action label="Discard changes" title="Discard your changes?" danger run={discard} />
              )}
              <Save key={!saved} draft={draft} saved={saved} onError={markError} onSaved={() => dropDraft(key)} />
            </div>
          </div>
          <Help title="How to write a script" of={HELP} />
        </div>
        <Trial draft={draft} faultAt={saved?.fault?.position} onError={markError} onFault={mark} />
      </div>
    </>
  );
}

function Options({ emit, kurrentRules, onInput }: Draft & { onInput: (event: Event) => void }): VNode {
  return (
    <fieldset aria-label="Options" onInput={onInput}>
      <Check name="emit" checked={emit}>
        May emit events
      </Check>
      <Check name="kurrentRules" checked={kurrentRules}>
        KurrentDB's rules
      </Check>
    </fieldset>
  );
}

function Overtaken({ saved, own, onAccept }: { saved: Projection; own: string; onAccept: () => void }): VNode {
  return (
    <>
      <Notice tone="warning" title="This projection was changed after you began to edit it">
        <p>
          <Text of={saved.owner || 'Somebody'} /> has saved the script below, which may {saved.emit || 'not'} emit
          events{saved.kurrentRules && ", and runs under KurrentDB's rules"}. The differences are marked. Copy what you
          need from it and keep your version, or discard your changes.
        </p>
        <button onClick={onAccept}>Keep my version</button>
      </Notice>
      <Differences saved={saved.script} own={own} />
    </>
  );
}

interface SaveProps {
  draft: Draft;
  saved: Projection | undefined;
  onError: (error: unknown) => never;
  onSaved: () => void;
}

function Save({ draft, saved, onError, onSaved }: SaveProps): VNode {
  const isNew = saved === undefined;
  const { authentication } = useSession();
  const { name, etag, ...definition } = draft;
  // The server takes a second request with this id for a repetition, whatever its script is.
  const id = useMemo(randomId, [draft]);
  const run = async (values: Values): Promise<string> => {
    const request = isNew
      ? send('POST', 'projections', {}, { ...definition, name, id, stopped: values('stopped') !== '' })
      : send('PUT', 'projections/-', { name }, { ...definition, etag, reset: values('reset') !== '' });
    await request.catch(onError);
    onSaved();
    go(link('projection', { name }));
    return `The projection was ${isNew ? 'created' : 'saved'}`;
  };
  const rights = authentication && 'It will run with your rights.';
  return isNew ? (
    <Action label="Create" title="Create this projection?" run={run}>
      <p>It begins with the first event of the store. {rights}</p>
      <Check name="stopped">Do not start it yet</Check>
    </Action>
  ) : (
    <Action label="Save" title="Save this projection?" run={run}>
      <p>Without a reset, it keeps its states and its position. {rights}</p>
      {changesInit(saved.script, draft.script) && <Notice tone="warning" title={INIT_CHANGED} />}
      <Check name="reset">Also reset it: erase its states, results and emitted events for good</Check>
    </Action>
  );
}
