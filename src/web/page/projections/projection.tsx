/**
 * One server projection: its status and fault, the state of a partition, its script and its log.
 */
import type { VNode } from 'preact';
import { get, send } from '../core/api.ts';
import { age, grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, here, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { Payload } from '../events/payload.tsx';
import { CommandButton } from '../parts/copy.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Facts, Text } from '../parts/text.tsx';
import { ProjectionEditor } from './editor.tsx';
import { Declared, Fault, Lines, Script, Warnings } from './projection-parts.tsx';
import { POLL_MILLIS } from './projections.tsx';
import type { Projection } from './projections.tsx';

/** Shows the projection that the URL names, or its editor. Without a name, it is a new one. */
export function ProjectionView({ params }: PageRoute): VNode {
  const name = params.get('name') ?? '';
  if (name === '' || params.has('edit')) return <ProjectionEditor name={name} />;
  return <Saved name={name} partition={params.get('partition') ?? ''} />;
}

function Saved({ name, partition }: { name: string; partition: string }): VNode {
  const mayChange = useSession().mayChangeProjection(name);
  const loaded = useLoad(
    (signal) => get<{ projection: Projection }>('projections/-', { name }, signal),
    name,
    POLL_MILLIS,
  );
  return (
    <>
      <Heading title={name} above={<a href={link('projections')}>Server projections</a>}>
        {mayChange && loaded.value && <Actions {...loaded.value.projection} />}
        <CommandButton command={{ verb: 'projections show', name }} />
      </Heading>
      <Await on={loaded}>
        {({ projection }) => (
          <>
            <Declared {...projection} />
            <Warnings of={projection.warnings} />
            <Fault title={`This projection is ${projection.status}`} {...projection} />
            <Summary {...projection} />
            <h2>State</h2>
            <Partition name={name} partition={partition} />
            <Script title="Script" {...projection} />
            <Lines title="Log" lines={projection.logs} />
          </>
        )}
      </Await>
    </>
  );
}

function Summary({ status, owner, position, handledEvents, lagPositions, lagMillis }: Projection): VNode {
  return (
    <Facts
      as="tiles"
      of={[
        ['Status', status, owner && <Text of={`with the rights of ${owner}`} />],
        [
          'Lag in positions',
          grouped(lagPositions),
          lagPositions === 0 ? 'no event waits' : `the oldest has waited ${age(lagMillis)}`,
        ],
        ['Handled events', grouped(handledEvents), position !== undefined && `up to position ${grouped(position)}`],
      ]}
    />
  );
}

function Actions({ name, status, fault }: Projection): VNode {
  const change =
    (verb: string, done: string, body = {}) =>
    async (): Promise<string> => {
      await send('POST', `projections/-/${verb}`, { name }, body);
      return done;
    };
  const remove = async (values: Values): Promise<string> => {
    await send('DELETE', 'projections/-', { name, eraseOutput: values('output') !== '' });
    go(link('projections'));
    return 'The deletion has begun';
  };
  // The keys close an open dialog when its subject changes, so that it cannot act on another one.
  return (
    <>
      <a class="button" href={link('projection', { name, edit: true })}>
        Edit
      </a>
      {fault && (
        <Action
          key={fault.position}
          label="Skip the event"
          title={`Skip the event at position ${fault.position}?`}
          danger
          run={change('skip', 'The event was skipped', { position: fault.position })}
        >
          <p>The states and the output will lack the effects of this event.</p>
        </Action>
      )}
      {status === 'stopped' ? (
        <Action
          key="start"
          label="Start"
          title="Start this projection?"
          run={change('start', 'The projection was started')}
        >
          <p>It goes on from its checkpoint.</p>
        </Action>
      ) : (
        <Action
          key="stop"
          label="Stop"
          title="Stop this projection?"
          run={change('stop', 'The projection was stopped')}
        >
          <p>Its states stay readable, and fall behind until you start it again.</p>
        </Action>
      )}
      <Action
        key="reset"
        label="Reset"
        title="Reset this projection?"
        danger
        run={change('reset', 'The reset has begun')}
      >
        <p>
          This erases the states, results and emitted events of <Text of={name} /> for good. It then begins again with
          the first event, so subscribers get all its output again. What it derived from deleted or expired events is
          lost.
        </p>
      </Action>
      <Action key="delete" label="Delete" title="Delete this projection?" danger run={remove}>
        <p>
          This deletes <Text of={name} />, and erases its states for good.
        </p>
        <Check name="output">Also erase its results and emitted events</Check>
      </Action>
    </>
  );
}

function Partition({ name, partition }: { name: string; partition: string }): VNode {
  // As text, numbers keep all their digits.
  const query = { name, partition, payloads: 'text' };
  const loaded = useLoad(
    (signal) => get<{ stateText?: string; resultText?: string }>('projections/-/state', query, signal),
    query,
    POLL_MILLIS,
  );
  return (
    <>
      <Form
        button="Show"
        submit={(values) => {
          go(here({ partition: values('partition') }));
          return Promise.resolve();
        }}
      >
        <Field
          name="partition"
          label="Partition"
          value={partition}
          hint="Leave it empty if the script has no partitions."
        />
      </Form>
      <Await on={loaded}>
        {({ stateText, resultText }) =>
          stateText ? (
            <>
              <Payload title="State" file="state" text={stateText} base64={undefined} />
              {resultText !== stateText && (
                <Payload title="Result" file="result" text={resultText} base64={undefined} />
              )}
            </>
          ) : (
            <Empty title={partition === '' ? 'There is no state without a partition' : 'This partition has no state'} />
          )
        }
      </Await>
    </>
  );
}
