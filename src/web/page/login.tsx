/**
 * The login, with a password or a token.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { lastSignIn } from './core/api.ts';
import { basicHeader, signIn, signOutFailure } from './core/sign-in.ts';
import { Field, Form } from './parts/form.tsx';
import type { Values } from './parts/form.tsx';
import { Heading } from './parts/heading.tsx';
import { Notice } from './parts/states.tsx';
import { StoreName } from './parts/store-name.tsx';
import { Text } from './parts/text.tsx';

/** Shows the login form. The address stays, so a link leads to its view afterwards. */
export function Login(): VNode {
  const [byToken, setByToken] = useState(false);
  const submit = async (values: Values): Promise<void> => {
    const token = values('token').trim();
    if (/[^!-~]/.test(token)) throw new Error('a token has no spaces and only ASCII characters: copy it again');
    await signIn(byToken ? `Bearer ${token}` : basicHeader(values('user'), values('password')));
  };
  const other = (): VNode => (
    <button type="button" class="quiet" onClick={() => setByToken(!byToken)}>
      {byToken ? 'Use a password' : 'Use a token'}
    </button>
  );
  return (
    <div class="card padded stack">
      <span class="brand">graveyar_db</span>
      <StoreName />
      <Heading title="Sign in" />
      {lastSignIn.endedBy !== null && (
        <Notice tone="warning" title="Your sign-in has ended">
          The reason: <Text of={lastSignIn.endedBy} />.
        </Notice>
      )}
      {signOutFailure !== null && (
        <Notice tone="warning" title="This browser is signed out, but the store did not confirm it">
          <Text of={signOutFailure} />. The sign-in token expires within 12 hours.
        </Notice>
      )}
      <Form key={byToken} submit={submit} button="Sign in" beside={other}>
        {byToken ? (
          <Field label="Token" name="token" type="password" required hint="From graveyar tokens create, or a JWT" />
        ) : (
          <>
            <Field label="User" name="user" autocomplete="username" required />
            <Field label="Password" name="password" type="password" autocomplete="current-password" required />
          </>
        )}
      </Form>
    </div>
  );
}
