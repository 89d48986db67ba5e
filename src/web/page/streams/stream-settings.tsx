/**
 * Changes a stream's retention and ACL. A change is refused if somebody else has changed the
 * metadata since the dialog was opened.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { formatDuration, parseDuration } from '../../../config/duration.ts';
import { randomId, send } from '../core/api.ts';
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
  const run = (values: Values): Promise<string> => save(facts, values, limitsOf(values));
  return (
    <Action label="Retention" button="Set retention" title={['Retention of ', <Text of={facts.name} />]} run={run}>
      {(values: Values) => (
        <>
          <Seen facts={facts} />
          <Field label="Maximum count" name="count" value={maxCount} placeholder="no limit" />
          <Field
            label="Maximum age"
            name="age"
            value={maxAgeSeconds && formatDuration(maxAgeSeconds * 1000)}
            placeholder="no limit"
            hint="For example 12h or 30d"
          />
          <Field label="Remove the events below revision" name="before" />
          <Losses facts={facts} values={values} />
        </>
      )}
    </Action>
  );
}

/** The action for the ACL. */
export function EditAcl({ facts }: { facts: StreamFacts }): VNode {
  const acl = facts.stored?.metadata?.acl ?? {};
  const run = (values: Values): Promise<string> => {
    const lists = ACL_LABELS.flatMap(([list]) =>
      values(list).trim() === '' ? [] : [[list, parseList(values(list))] as const],
    );
    return save(facts, values, { acl: Object.fromEntries(lists) });
  };
  return (
    <Action label="ACL" button="Set ACL" title={['ACL of ', <Text of={facts.name} />]} run={run}>
      <Seen facts={facts} />
      <p>
        Users and roles, separated by commas. A list decides instead of the roles’ grants. <code>$all</code> is every
        user, and <code>[]</code> leaves only administrators.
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

/** Keeps in the form which revision of the metadata it began with. */
function Seen({ facts }: { facts: StreamFacts }): VNode {
  const [revision] = useState(facts.stored?.revision);
  return <input type="hidden" name="seen" value={revision} />;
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
  const millis = values('age').trim() === '' ? undefined : parseDuration(values('age'));
  if (millis === null || (millis ?? 0) % 1000 !== 0)
    throw new Error('the maximum age must be whole seconds with a unit, like 12h or 30d');
  const truncateBefore = parseCount(values('before'), 'the revision');
  const limits = { maxCount: parseCount(values('count'), 'the maximum count'), maxAgeSeconds: millis && millis / 1000 };
  return truncateBefore === undefined ? limits : { ...limits, truncateBefore };
}

async function save({ name, stored }: StreamFacts, values: Values, changes: MetadataJson): Promise<string> {
  const seen = parseCount(values('seen'), 'the revision');
  if (seen !== stored?.revision)
    throw new Error('the metadata has changed meanwhile: close this dialog, and open it again');
  const body = { metadata: { ...stored?.metadata, ...changes }, expectedVersion: seen ?? 'no-stream', id: randomId() };
  await send('PUT', 'streams/-/metadata', { streamId: name }, body);
  return `Changed ${name}`;
}
