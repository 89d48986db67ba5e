/**
 * The webhook of a consumer group: its settings, and the dialogs that change them.
 *
 * Invariant: a secret exists only in the dialog that sets it. The server never returns one.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { DEFAULT_WEBHOOK } from '../../../domain/consumer-group.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { send } from '../core/api.ts';
import { age, parseList } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import type { Group, WebhookJson } from '../core/shapes.ts';
import { Copyable } from '../parts/copy.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Notice } from '../parts/states.tsx';
import { Facts, Text, Time } from '../parts/text.tsx';
import { requiredCount, requiredMillis } from './required-numbers.ts';
import { lookAgain } from './look-again.ts';

const PATH = 'groups/-/webhook';

/** Shows the webhook of a consumer group, or offers to add one. */
export function WebhookSection({ group }: { group: Group }): VNode | null {
  const { name, webhook } = group;
  const { mayChange } = useSession();
  const mayPush = mayChange(group) && mayChange(group, 'group-push');
  if (webhook === undefined && !mayPush) return null;
  const save = async (values: Values): Promise<string | VNode> => {
    await send('PATCH', PATH, { name }, { webhook: webhookOf(values, webhook) });
    return values('secret') === '' ? 'Saved the webhook' : <ShownSecret secret={values('secret')} />;
  };
  const rotate = async (values: Values): Promise<VNode> => {
    const change = { secret: values('secret'), overlapMillis: requiredMillis(values('overlapMillis'), 'Overlap') };
    await send('PATCH', PATH, { name }, { webhook: change });
    return <ShownSecret secret={change.secret} />;
  };
  const remove = async (): Promise<string> => {
    await lookAgain(group, (now) => now.webhook === undefined || now.webhook.version === webhook?.version);
    await send('DELETE', PATH, { name });
    return 'Removed the webhook';
  };
  return (
    <>
      <div class="heading">
        <h2>Webhook {webhook === undefined && <span class="note">none</span>}</h2>
        <div class="buttons">
          {mayPush && (
            <Action label={webhook ? 'Change webhook' : 'Add webhook'} title="Webhook" button="Save" run={save}>
              {(values) => <WebhookFields values={values} webhook={webhook} />}
            </Action>
          )}
          {mayPush && webhook && (
            <Action label="Rotate secret" title="Rotate the secret" run={rotate}>
              <SecretField />
              <Field
                label="Overlap"
                name="overlapMillis"
                value="24h"
                hint="How long requests are also signed with the current secret"
              />
            </Action>
          )}
          {mayChange(group) && webhook && (
            <Action danger label="Remove webhook" title="Remove the webhook?" run={remove}>
              <p>The receiver gets no more events. The consumer group stays, and its events wait for a consumer.</p>
            </Action>
          )}
        </div>
      </div>
      {webhook && <WebhookFacts {...webhook} />}
    </>
  );
}

function WebhookFacts(webhook: WebhookJson): VNode {
  const { url, headerNames, hasAuthority, batchMax, requestsMax, refusals, owner, overlapMillis } = webhook;
  return (
    <div class="card padded">
      <Facts
        as="list"
        of={[
          ['URL', <Text of={url} />],
          ['Delivered', <Delivered {...webhook} />, 'since the last change of the leader or the consumer group'],
          ['Owner', <Text of={owner || 'none'} />],
          [
            'Secret',
            overlapMillis > 0
              ? `hidden; the previous secret also signs requests for ${age(overlapMillis)} more`
              : 'hidden',
          ],
          ['Headers', <Text of={headerNames.join(', ') || 'none'} />],
          ['Authority', hasAuthority ? 'private' : 'public'],
          ['Requests', `up to ${requestsMax} at once, each with up to ${counted(batchMax, 'event')}`],
          ['Refusals', refusals.join(', ') || 'none'],
        ]}
      />
    </div>
  );
}

function Delivered({ hasAccepted, acceptedRequests = 0, lastAcceptedAt }: WebhookJson): ComponentChildren {
  // A leader of 0.8.0 does not count.
  if (lastAcceptedAt === undefined) return hasAccepted === true ? 'an unknown number of requests' : 'nothing';
  return [`${counted(acceptedRequests, 'request')}, the last at `, <Time of={lastAcceptedAt} />];
}

/** The fields of a new webhook, or of one that exists. {@link webhookOf} reads them. */
export function WebhookFields({ values, webhook }: { values: Values; webhook?: WebhookJson | undefined }): VNode {
  const { url, batchMax, requestsMax, refusals } = webhook ?? { ...DEFAULT_WEBHOOK, url: '' };
  const verb = webhook ? 'Replace the' : 'Set';
  return (
    <>
      <Field label="URL" name="url" value={url} required hint="It gets the events that you may read" />
      {webhook === undefined && <SecretField />}
      <div class="columns pairs">
        <Field label="Events per request" name="batchMax" value={batchMax} />
        <Field label="Requests at once" name="requestsMax" value={requestsMax} />
      </div>
      <Field
        label="Refusals"
        name="refusals"
        value={refusals.join(', ')}
        hint="HTTP statuses that mean that the event is at fault, not the receiver"
      />
      <Check name="setsHeaders">{verb} extra headers</Check>
      {values('setsHeaders') !== '' && (
        <Field label="Headers" name="headers" rows={3} hint="One on each line, as Name: value. Empty means none." />
      )}
      <Check name="setsAuthority">{verb} private certificate authorities</Check>
      {values('setsAuthority') !== '' && (
        <Field label="Authority" name="authority" rows={3} hint="Certificates as PEM. Empty means none." />
      )}
    </>
  );
}

/** Returns the webhook of a request, with only what the user has changed. */
export function webhookOf(values: Values, before?: WebhookJson): object {
  const lines = values('headers').split(/\r?\n/);
  const url = values('url').trim();
  const batchMax = requiredCount(values('batchMax'), 'Events per request');
  const requestsMax = requiredCount(values('requestsMax'), 'Requests at once');
  const statuses = parseList(values('refusals')).map((status) => requiredCount(status, 'Each refusal'));
  return {
    ...(url !== before?.url && { url }),
    ...(batchMax !== before?.batchMax && { batchMax }),
    ...(requestsMax !== before?.requestsMax && { requestsMax }),
    ...(statuses.join() !== before?.refusals.join() && { refusals: { statuses } }),
    ...(values('secret') !== '' && { secret: values('secret') }),
    ...(values('setsHeaders') !== '' && { headers: { lines: lines.filter((line) => line.trim() !== '') } }),
    ...(values('setsAuthority') !== '' && { authority: values('authority') }),
  };
}

/** Proposes a secret before the webhook is saved, so that the receiver can have it in time. */
function SecretField(): VNode {
  const [secret] = useState(() => `whsec_${btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32))))}`);
  return <Field label="Secret" name="secret" value={secret} required hint="The receiver verifies requests with it" />;
}

/** Shows a secret that was saved, for the last time. */
export function ShownSecret({ secret }: { secret: string }): VNode {
  return (
    <>
      <Notice tone="warning" title="Copy the secret now">
        The webhook is saved. The store never shows its secret again.
      </Notice>
      <Copyable text={secret} />
    </>
  );
}
