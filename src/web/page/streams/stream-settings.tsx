/**
 * Changes a stream's retention and ACL. A change is refused if somebody else has changed the
 * metadata since the dialog was opened.
 */
import type { VNode } from 'preact';
import { formatDuration, parseDuration } from '../../../runtime/config/duration.ts';
import { send } from '../core/api.ts';
import { listText, parseCount, parseList } from '../core/format.ts';
import type { MetadataJson } from '../core/shapes.ts';
import { Action } from '../parts/dialog.tsx';
import { Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { lossesOf } from './stream-facts.ts';
import type { StreamFacts } from './stream-facts.ts';

/** The lists of an ACL. */
export const ACL_LABELS = [
  ['read', 'Read'],
  ['write', 'Append'],
  ['delete', 'Delete'],
  ['metadataRead', 'Read metadata'],
  ['metadataWrite', 'Change metadata'],
] as const;

/** The action for retention. It names the events that are lost while the user types. */
export function EditRetention({ facts }: { facts: StreamFacts }): VNode {
  const { maxCount, maxAgeSeconds } = facts.stored?.metadata ?? {};
  const run = (values: Values, id: string): Promise<string> => {
    const limits = limitsOf(values);
    // A higher revision would also remove events that arrive while the dialog is open.
    const next = (facts.kept?.last ?? Infinity) + 1;
    if ((limits.truncateBefore ?? 0) > next)
      throw new Error(`the revision must be at most ${next}, which removes all events`);
    return save(facts, id, limits);
  };
  return (
    <Action label="Retention" button="Set retention" title={['Retention of ', <Text of={facts.name} />]} run={run}>
      {(values: Values) => (
        <>
          <Field label="Maximum count" name="maxCount" value={maxCount} placeholder="no limit" />
          <Field
            label="Maximum age"
            name="maxAgeSeconds"
            value={maxAgeSeconds && formatDuration(maxAgeSeconds * 1000)}
            placeholder="no limit"
            hint="For example 12h or 30d"
          />
          <Field label="Remove the events below revision" name="truncateBefore" />
          <Losses facts={facts} values={values} />
        </>
      )}
    </Action>
  );
}

/** The action for the ACL. */
export function EditAcl({ facts }: { facts: StreamFacts }): VNode {
  const acl = facts.stored?.metadata?.acl ?? {};
  const run = (values: Values, id: string): Promise<string> => {
    const lists = ACL_LABELS.flatMap(([list]) =>
      values(list).trim() === '' ? [] : [[list, parseList(values(list))] as const],
    );
    return save(facts, id, { acl: Object.fromEntries(lists) });
  };
  return (
    <Action label="ACL" button="Set ACL" title={['ACL of ', <Text of={facts.name} />]} run={run}>
      <p>
        Users and roles, separated by commas. A list overrides the grants of the roles. <code>$all</code> is every user,
        and <code>[]</code> leaves only administrators.
      </p>
      {ACL_LABELS.map(([list, label]) => (
        <Field
          label={label}
          name={list}
          value={acl[list] && (listText(acl[list]) || '[]')}
          placeholder="the roles decide"
        />
      ))}
    </Action>
  );
}

function Losses({ facts, values }: { facts: StreamFacts; values: Values }): VNode | null {
  try {
    const losses = lossesOf(facts, limitsOf(values));
    if (losses.length === 0) return null;
    return (
      <Notice tone="warning" title={`This removes ${losses.join('; and ')}`}>
        Removed events never come back, even if you raise the limit.
      </Notice>
    );
  } catch {
    // Sending the form reports the field.
    return null;
  }
}

function limitsOf(values: Values): MetadataJson {
  const millis = values('maxAgeSeconds').trim() === '' ? undefined : parseDuration(values('maxAgeSeconds'));
  if (millis === null || (millis ?? 0) % 1000 !== 0)
    throw new Error('the maximum age must be whole seconds with a unit, like 12h or 30d');
  const truncateBefore = parseCount(values('truncateBefore'), 'the revision');
  const limits = {
    maxCount: parseCount(values('maxCount'), 'the maximum count'),
    maxAgeSeconds: millis && millis / 1000,
  };
  return truncateBefore === undefined ? limits : { ...limits, truncateBefore };
}

async function save({ name, stored }: StreamFacts, id: string, changes: MetadataJson): Promise<string> {
  const body = { metadata: { ...stored?.metadata, ...changes }, expectedVersion: stored?.revision ?? 'no-stream', id };
  await send('PUT', 'streams/-/metadata', { streamId: name }, body);
  return `Changed ${name}`;
}
