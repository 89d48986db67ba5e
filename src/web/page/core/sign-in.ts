/**
 * Signs in and out, and changes the user's password.
 *
 * Invariant: signing in works in a store that cannot append, because people need the page most
 * then. The credentials stay in the tab's memory until the store can issue a sign-in token.
 */
import { sleep } from '../time.ts';
import { get, lastSignIn, send, sendAs, unless, whileRenewing } from './api.ts';
import { currentCredentials, isUnsaved, setCredentials } from './credentials.ts';
import type { PageCredentials } from './credentials.ts';
import { refresh } from './refresh.ts';
import type { Me } from './shapes.ts';

const LEADER_MILLIS = 5_000;
/** The pause between attempts to get a sign-in token doubles, because each attempt is audited. */
const PAUSE_MILLIS = { first: 5_000, longest: 600_000 };

/** Why the last sign-out did not reach the store, or null if it did. */
export let signOutFailure: string | null = null;

/** Returns the header Authorization for a password. */
export function basicHeader(user: string, password: string): string {
  return `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;
}

/** Signs in with this header Authorization. Rejects if the member does not accept it. */
export async function signIn(header: string): Promise<void> {
  const { by = '' } = await get<Me>('me', {}, undefined, header);
  signOutFailure = null;
  lastSignIn.endedBy = null;
  // The store keeps no tokens for the user of a JWT. Its issuer decides how long it lasts.
  if (by === 'jwt' && header.startsWith('Bearer ')) setCredentials({ header, by }, 'saved');
  else await exchange({ header, by }, PAUSE_MILLIS.first);
}

async function exchange(given: PageCredentials, pauseMillis: number): Promise<void> {
  const isRetry = currentCredentials() === given;
  // After any failure, the frame says that the sign-in holds only for this tab.
  const answer = await askLeader<{ secret: string }>('sign-in', given.header).catch(() => null);
  if (isRetry && currentCredentials() !== given) return;
  if (answer !== null) {
    setCredentials({ header: `Bearer ${answer.secret}`, by: given.by }, 'saved');
    return;
  }
  if (!isRetry) setCredentials(given);
  void sleep(pauseMillis, new AbortController().signal).then(() => {
    if (currentCredentials() === given) void exchange(given, Math.min(2 * pauseMillis, PAUSE_MILLIS.longest));
  });
}

/** Signs all tabs out at once, and then revokes the sign-in token. Never rejects. */
export async function signOut(): Promise<void> {
  const { header, by } = currentCredentials() ?? {};
  const hasToken = header !== undefined && by !== 'jwt' && !isUnsaved();
  setCredentials(null);
  try {
    if (hasToken) await askLeader('sign-out', header).catch(unless('UNAUTHENTICATED'));
  } catch (error) {
    signOutFailure = (error as Error).message;
    refresh();
  }
}

/** Changes the user's password. That ends its sign-ins, so this browser signs in again. */
export function changePassword(user: string, currentPassword: string, newPassword: string): Promise<void> {
  const isByPassword = currentCredentials()?.by === 'password';
  return whileRenewing(async () => {
    const done = await send('POST', 'password', {}, { currentPassword, newPassword }).catch(unless('UNAUTHENTICATED'));
    if (done === null) throw new Error('the current password is wrong, or your sign-in has ended');
    if (isByPassword) await exchange({ header: basicHeader(user, newPassword), by: 'password' }, PAUSE_MILLIS.first);
  });
}

function askLeader<T>(path: string, header: string): Promise<T> {
  return sendAs<T>(header, path, { timeoutMillis: LEADER_MILLIS });
}
