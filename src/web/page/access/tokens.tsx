/**
 * The valid tokens. A new one is shown once, and kept nowhere.
 */
import type { VNode } from 'preact';
import { parseDuration } from '../../../runtime/config/duration.ts';
import { send } from '../core/api.ts';
import { link } from '../core/route.ts';
import type { UserJson } from '../core/shapes.ts';
import { CommandButton, Copyable } from '../parts/copy.tsx';
import { Action } from '../parts/dialog.tsx';
import { Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty, Notice } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Text, Time } from '../parts/text.tsx';
import { NotEnforced, Remove, useAccess } from './access-parts.tsx';
import type { TokenJson } from './access-parts.tsx';

/** Lists the valid tokens. */
export function Tokens(): VNode {
  const loaded = useAccess('tokens');
  const users = loaded.value?.users ?? [];
  const revoke = ({ id, user, description }: TokenJson): VNode => (
    <Remove verb="Revoke" what={`the token ${id}`} run={() => send('DELETE', 'tokens/-', { id })}>
      Whoever uses it (<Text of={description || 'no description'} />) can no longer act as <Text of={user} />, and its
      running calls end.
    </Remove>
  );
  return (
    <>
      <Heading title="Tokens">
        <CommandButton command={{ verb: 'tokens list' }} />
        {users.length > 0 && <NewToken users={users} />}
      </Heading>
      <NotEnforced />
      <Await on={loaded}>
        {({ tokens }) =>
          tokens.length === 0 ? (
            <Empty title="There are no tokens">
              <p>
                A token lets a service act as a <a href={link('users')}>user</a>. Create the user first, and then its
                token.
              </p>
            </Empty>
          ) : (
            <Table
              label="Tokens"
              rows={tokens}
              keyOf={({ id }) => id}
              columns={[
                ['User', ({ user }) => <Text of={user} />, 'lead'],
                ['Description', ({ description }) => <Text of={description} />],
                ['Id', ({ id }) => <code>{id}</code>],
                ['Expires', ({ expiresAt }) => <Time of={expiresAt} />, 'time'],
                ['Actions', revoke, 'actions'],
              ]}
            />
          )
        }
      </Await>
    </>
  );
}

function NewToken({ users }: { users: readonly UserJson[] }): VNode {
  const run = async (values: Values, requestId: string): Promise<VNode> => {
    const validMillis = parseDuration(values('validMillis'));
    if (!validMillis) throw new Error('the validity must be a duration above 0, like 12h or 90d');
    const body = { user: values('user'), description: values('description'), validMillis, requestId };
    const { secret } = await send<{ secret: string }>('POST', 'tokens', {}, body);
    return (
      <>
        <Notice tone="warning" title="Copy the token now">
          The store keeps only its hash, so it cannot be shown again.
        </Notice>
        <Copyable text={secret} />
      </>
    );
  };
  return (
    <Action label="New token" button="Create" title="New token" run={run}>
      <div class="field">
        <label for="token-user">User</label>
        <select id="token-user" name="user" required>
          <option value="">Choose…</option>
          {users.map(({ name }) => (
            <option>{name}</option>
          ))}
        </select>
      </div>
      <Field label="Description" name="description" placeholder="What it is for" />
      <Field label="Valid for" name="validMillis" value="90d" required />
    </Action>
  );
}
