/**
 * The login, with a password or a token.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { get, setCredentials } from './core/api.ts';
import { Field, Form } from './parts/form.tsx';
import type { Values } from './parts/form.tsx';
import { Heading } from './parts/heading.tsx';

/** Shows the login form. The address stays, so a link leads to its view afterwards. */
export function Login(): VNode {
  const [byToken, setByToken] = useState(false);
  const submit = async (values: Values): Promise<void> => {
    const token = values('token').trim();
    if (/[^!-~]/.test(token)) throw new Error('a token has no spaces and only ASCII characters: copy it again');
    const pair = new TextEncoder().encode(`${values('user')}:${values('password')}`);
    const header = byToken ? `Bearer ${token}` : `Basic ${btoa(String.fromCharCode(...pair))}`;
    await get('me', {}, undefined, header);
    setCredentials(header);
  };
  const other = (): VNode => (
    <button type="button" class="quiet" onClick={() => setByToken(!byToken)}>
      {byToken ? 'Use a password' : 'Use a token'}
    </button>
  );
  return (
    <div class="card padded stack">
      <span class="brand">graveyar_db</span>
      <Heading title="Sign in" />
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
