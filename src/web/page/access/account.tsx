/**
 * The user who is signed in, with the actions on the own account.
 */
import type { VNode } from 'preact';
import { currentCredentials, isUnsaved } from '../core/credentials.ts';
import { useSession } from '../core/rights.ts';
import { changePassword, signOut } from '../core/sign-in.ts';
import { Action } from '../parts/dialog.tsx';
import { Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Text } from '../parts/text.tsx';

/** Shows the user's name, and offers to change the password and to sign out. */
export function Account(): VNode {
  const { authentication, user = '', by } = useSession();
  if (!authentication) return <div class="user note">Authentication is off</div>;
  return (
    <div class="user">
      <span class="note">
        <Text of={user} />
        {isUnsaved() && ' (only in this tab, until the store can save the sign-in)'}
      </span>
      {by !== 'jwt' && <ChangePassword user={user} />}
      {currentCredentials() !== null && <button onClick={() => void signOut()}>Sign out</button>}
    </div>
  );
}

function ChangePassword({ user }: { user: string }): VNode {
  const run = async (values: Values): Promise<string> => {
    if (values('new') !== values('again')) throw new Error('the two new passwords differ: type them again');
    await changePassword(user, values('current'), values('new'));
    return 'Changed your password';
  };
  return (
    <Action label="Change password" title="Change your password" run={run}>
      <input name="user" autocomplete="username" value={user} hidden />
      <Field label="Current password" name="current" type="password" autocomplete="current-password" required />
      <Field label="New password" name="new" type="password" autocomplete="new-password" required />
      <Field label="New password again" name="again" type="password" autocomplete="new-password" required />
      <p class="note">Other browsers and programs that have used the current password will need the new one.</p>
    </Action>
  );
}
