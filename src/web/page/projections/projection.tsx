/**
 * One server projection: its status and fault, the state of a partition, its script and its log.
 */
import type { VNode } from 'preact';
import { get, send, unless } from '../core/api.ts';
import { age, grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Action, OUTDATED } from '../parts/dialog.tsx';
import { Check } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await } from '../parts/states.tsx';
import { Facts, Text } from '../parts/text.tsx';
import { ProjectionEditor } from './editor.tsx';
import { Partitions } from './partitions.tsx';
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
            <Partitions name={name} partition={partition} />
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

function changeOf(name: string): (verb: string, done: string, body?: object) => () => Promise<string> {
  return (verb, done, body = {}) =>
    () =>
      send('POST', `projections/-/${verb}`, { name }, body).then(() => done);
}

function FaultActions({ name, position }: { name: string; position: number }): VNode {
  const change = changeOf(name);
  return (
    <>
      <Action label="Retry" title="Try the event again?" run={change('start', 'The projection tries the event again')}>
        <p>This helps if the cause was outside the script, such as a missing right. Otherwise, edit the script.</p>
      </Action>
      <Action
        label="Skip the event"
        title={`Skip the event at position ${position}?`}
        danger
        run={change('skip', 'The event was skipped', { position })}
      >
        <p>The states and the output will lack the effects of this event.</p>
      </Action>
    </>
  );
}

function Actions({ name, status, fault, etag, resetPosition }: Projection): VNode {
  const change = changeOf(name);
  const lookAgain = async (): Promise<Projection | undefined> => {
    const now = await get<{ projection: Projection }>('projections/-', { name }).catch(unless('PROJECTION_NOT_FOUND'));
    if (now !== null && now.projection.etag !== etag) throw new Error(OUTDATED);
    return now?.projection;
  };
  const reset = async (): Promise<string> => {
    // An attempt whose answer was lost may have finished, and a second reset would emit all again.
    const now = await lookAgain();
    return now === undefined || now.resetPosition === resetPosition
      ? change('reset', 'The reset has begun')()
      : 'It was reset already';
  };
  const remove = async (values: Values): Promise<string> => {
    await lookAgain();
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
      {fault && <FaultActions key={fault.position} name={name} position={fault.position} />}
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
      <Action key="reset" label="Reset" title="Reset this projection?" danger run={reset}>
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
