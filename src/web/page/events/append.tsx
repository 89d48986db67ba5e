/**
 * Appends one event. Until the form is edited, the event keeps its id, so it is appended only once.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { send } from '../core/api.ts';
import type { Command } from '../core/command.ts';
import { grouped, parseCount, parseList } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { CommandButton, CommandLine } from '../parts/copy.tsx';
import { Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Empty, Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { SampleShop } from './sample-shop.tsx';

const EXPECTED = new Map([
  ['any', 'any'],
  ['none', 'no-stream'],
  ['exists', 'stream-exists'],
]);

/** Shows the form that appends an event. */
export function Append({ params }: PageRoute): VNode {
  const [last, setLast] = useState<{ id: string; name: string; revision: number; position: number } | null>(null);
  const [expected, setExpected] = useState({ text: params.get('expect') ?? 'any' });
  const submit = async (values: Values, id: string): Promise<void> => {
    if (id === last?.id) return;
    setLast(null);
    const name = values('streamId');
    // A stream that has such a name already is reached from its own view.
    if (name !== name.trim() && name !== params.get('name'))
      throw new Error('the name of the stream begins or ends with a space, so it would look like another stream');
    const expect = values('expect').trim();
    if (expect === '') throw new Error('the expected version is empty: type any, none, exists or a revision');
    const expectedVersion =
      EXPECTED.get(expect) ?? parseCount(expect, 'the expected version, unless it is any, none or exists,');
    const body = { events: [{ id, ...eventOf(values) }], expectedVersion };
    const done = await send<{ lastRevision: number; lastPosition: number }>(
      'POST',
      'streams/-/events',
      { streamId: name },
      body,
    );
    setLast({ id, name, revision: done.lastRevision, position: done.lastPosition });
    if (expect !== 'any' && expect !== 'exists') setExpected({ text: String(done.lastRevision) });
  };
  return (
    <>
      <Heading title="Append an event" />
      <div class="card padded narrow stack">
        <Form submit={submit} button="Append" beside={(values) => <CommandButton command={commandOf(values)} />}>
          <div class="columns">
            <Field label="Stream" name="streamId" value={params.get('name') ?? ''} placeholder="orders-1" required />
            <Field label="Type" name="type" placeholder="order-placed" required />
          </div>
          <Field label="Data" name="data" rows={7} placeholder={'{"total": 10}'} hint="Stored exactly as you type it" />
          <div class="columns">
            <Field label="Content type" name="contentType" placeholder="application/json or text/plain, by the data" />
            <Field label="Metadata" name="metadata" placeholder="JSON" />
            <Field label="Tags" name="tags" placeholder="customer:7, region:eu" hint="Separated by commas" />
            <Field
              label="Expected version"
              name="expect"
              key={expected}
              value={expected.text}
              required
              hint="any, none, exists, or the last revision"
            />
          </div>
        </Form>
        {last && (
          <Notice
            tone="good"
            title={`Appended at revision ${grouped(last.revision)}, position ${grouped(last.position)}`}
          >
            <a href={link('stream', { name: last.name })}>
              Show <Text of={last.name} />
            </a>
            , or edit the form to append another event.
          </Notice>
        )}
      </div>
    </>
  );
}

/** Stands in for a list without events, and shows those who may append how to. */
export function FirstAppend({ title, stream, may }: { title: string; stream?: string; may?: boolean }): VNode {
  const { maySome, administrator, awaitsImport } = useSession();
  const flags = { type: 'order-placed', data: '{"total":10}' };
  if (stream === undefined && awaitsImport) {
    return (
      <Empty title={title}>
        <p>This store awaits an import. Append nothing before it, or the imported events cannot keep their times.</p>
        <CommandLine command={{ verb: 'import --help' }} />
      </Empty>
    );
  }
  return (
    <Empty title={title}>
      {/* Only an administrator sees all events, and so knows that there are none. */}
      {stream === undefined && administrator && <SampleShop />}
      {(may ?? maySome('append')) ? (
        <>
          <p>
            <a href={link('append', { name: stream })}>Append an event</a> here, or in a shell:
          </p>
          <CommandLine command={{ verb: 'append', name: stream ?? 'orders-1', flags }} />
        </>
      ) : (
        <p>Events that you may read appear here when they are appended.</p>
      )}
    </Empty>
  );
}

/**
 * Builds the event by the rules of `graveyar append`, so that the command that is shown stores the
 * same event.
 */
function eventOf(values: Values): object {
  const data = values('data');
  const metadata = values('metadata');
  const given = values('contentType');
  const problem = data === '' ? null : jsonProblem(data);
  if (problem !== null && given === '' && /^\s*[{["]/.test(data)) {
    throw new Error(`the data looks like JSON but is invalid: ${problem}; to store it as text, set the content type`);
  }
  if (metadata !== '' && jsonProblem(metadata) !== null) throw new Error('the metadata is not valid JSON');
  const payload =
    data === '' ? {} : { dataText: data, contentType: problem === null ? 'application/json' : 'text/plain' };
  const optional = {
    ...(given === '' ? {} : { contentType: given }),
    ...(metadata === '' ? {} : { metadataText: metadata }),
  };
  return { type: values('type'), tags: parseList(values('tags')), ...payload, ...optional };
}

function commandOf(values: Values): Command {
  const data = values('data');
  // The CLI would take these for a file or for standard input.
  const input = data === '-' || data.startsWith('@') ? data : undefined;
  const expect = values('expect').trim().replaceAll(',', '');
  const event = { type: values('type'), data: input === undefined ? data : '-', 'content-type': values('contentType') };
  const flags = {
    ...event,
    metadata: values('metadata'),
    tag: parseList(values('tags')),
    expect: expect !== 'any' && expect,
  };
  return { verb: 'append', name: values('streamId'), flags, input };
}

function jsonProblem(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
