/**
 * The actions that stop, start and seek a consumer group.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { seekEffects } from '../../../domain/consumer-group.ts';
import type { SeekOutcome } from '../../../domain/consumer-group.ts';
import { send } from '../core/api.ts';
import { refresh } from '../core/refresh.ts';
import type { Group } from '../core/shapes.ts';
import { Action, OUTDATED } from '../parts/dialog.tsx';
import { Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { StartFields, startOf } from './group-form.tsx';
import { lookAgain } from './look-again.ts';

const FIRST = { start: true };

/** A seek first shows what it would do, and asks. */
export function Steering({ group }: { group: Group }): VNode {
  const { name, source, stopped } = group;
  const [verb, done] = stopped === true ? ['Start', 'Started'] : ['Stop', 'Stopped'];
  const toggle = async (): Promise<string> => {
    await send('POST', `groups/-/${verb.toLowerCase()}`, { name }, {});
    return `${done} the consumer group ${name}`;
  };
  const preview = async (values: Values): Promise<VNode> => {
    const to = values('start') === 'first' ? FIRST : startOf(values);
    const plan = await seek(name, { ...to, dryRun: true });
    // The events that arrive from now on were not counted, so they are not skipped.
    const place = typeof plan.after === 'number' ? { after: plan.after } : FIRST;
    const counted = plan.dueFrom === undefined ? place : { fromTime: plan.dueFrom };
    return <ConfirmSeek group={group} plan={plan} to={'end' in to ? counted : to} />;
  };
  return (
    <>
      <Action label={verb} title={<Text of={`${verb} the consumer group ${name}?`} />} run={toggle}>
        <p>
          {stopped === true
            ? 'It delivers again, beginning where it was stopped.'
            : 'A stopped consumer group delivers nothing, and keeps its progress. Its consumers stay connected.'}
        </p>
      </Action>
      <Action label="Seek" title={<Text of={`Repeat or skip events of ${name}`} />} button="Preview" run={preview}>
        {(values) => <StartFields label="Go on" values={values} isStream={source.streamId !== undefined} />}
      </Action>
    </>
  );
}

function ConfirmSeek({ group, plan, to }: { group: Group; plan: SeekOutcome; to: object }): VNode {
  const [outcome, setOutcome] = useState<SeekOutcome | null>(null);
  if (outcome !== null) {
    return (
      <Notice tone="good" title="The progress is set">
        {seekEffects(outcome)}
      </Notice>
    );
  }
  const submit = async (_: Values, id: string): Promise<void> => {
    await lookAgain(group);
    const now = await seek(group.name, { ...to, dryRun: true });
    if (now.parkedAgain > plan.parkedAgain || now.skippedMax > plan.skippedMax) throw new Error(OUTDATED);
    await seek(group.name, { ...to, id })
      .then(setOutcome)
      .finally(refresh);
  };
  return (
    <Form danger button="Seek" submit={submit}>
      {plan.startWarning && <Notice tone="warning" title={plan.startWarning} />}
      <p>{seekEffects(plan)} The consumers connect again.</p>
    </Form>
  );
}

function seek(name: string, request: object): Promise<SeekOutcome> {
  return send('POST', 'groups/-/seek', { name }, request);
}
