/**
 * Starts the page: the login if the member asks for one, and then the frame. It keeps asking who
 * the user is, and so notices changed roles, another store, and a member that is gone.
 */
import { render } from 'preact';
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { HttpApiError, get, unless } from './core/api.ts';
import { currentCredentials } from './core/credentials.ts';
import { keepPlace } from './core/place.ts';
import { SessionContext, sessionOf } from './core/rights.ts';
import { here } from './core/route.ts';
import type { Me } from './core/shapes.ts';
import { signOut } from './core/sign-in.ts';
import { useFeed } from './core/use-load.ts';
import { Reminders } from './erasure/requests.tsx';
import { Frame } from './frame.tsx';
import { Login } from './login.tsx';
import { Await, Notice } from './parts/states.tsx';
import { dropDraftsOfOthers } from './projections/drafts.ts';
import { setMemberTime, sleep } from './time.ts';

const ASK_MILLIS = 3_000;
/** A member that is silent for this long hangs, because its own deadline is shorter. */
const SILENCE_MILLIS = 10_000;
const DEADLINE = { timeoutMillis: 8_000 };

/** Whether the user who is shown has signed in on the page, and not by a certificate or a proxy. */
let hadCredentials = false;
/** The last lineage that a member has named. Behind a balancer, some may name none. */
let lineage: string | undefined;

/** Shows null and ends when a login is needed, because each refusal is audited. */
async function followUser(signal: AbortSignal, show: (me: Me | null) => void): Promise<void> {
  // A sign-out clears the screen even if the member does not answer.
  if (hadCredentials && currentCredentials() === null) show(null);
  for (;;) {
    const limited = AbortSignal.any([signal, AbortSignal.timeout(SILENCE_MILLIS)]);
    const me = await get<Me & { now: string }>('me', DEADLINE, limited).catch(unless('UNAUTHENTICATED'));
    if (me === null) {
      show(null);
      return;
    }
    const { now, ...caller } = me;
    setMemberTime(now);
    hadCredentials = currentCredentials() !== null;
    dropDraftsOfOthers(me);
    lineage = me.lineage ?? lineage;
    // The server sees only the sign-in token, but CLI commands need what the user has typed.
    show({ ...caller, lineage, by: (me.by === 'token' ? currentCredentials()?.by : null) ?? me.by ?? '' });
    await sleep(ASK_MILLIS, signal);
  }
}

function Page(): VNode {
  const me = useFeed(followUser, null);
  const session = useMemo(() => me.value && sessionOf(me.value), [JSON.stringify(me.value)]);
  const isGone = me.error instanceof HttpApiError && me.error.status === 0;
  const gone = isGone && (
    <Notice tone="bad" title={`The member at ${location.host} does not answer`}>
      What you see may be out of date. The page continues by itself when the member is back. In a cluster, the other
      members serve this page too, and elect a new leader if this one led.
    </Notice>
  );
  if (!session) {
    return (
      <main class="alone stack">
        {gone}
        <Reminders />
        <Await on={me}>{() => <Login />}</Await>
        {/* Without a leader, a member cannot tell that a saved token is outdated. */}
        {me.error && currentCredentials() && <button onClick={() => void signOut()}>Sign in again</button>}
      </main>
    );
  }
  return (
    <SessionContext.Provider value={session}>
      {/* No dialog or form outlives the user or the store that it was opened for. */}
      <Frame key={JSON.stringify([session.user, session.lineage])} gone={gone} />
    </SessionContext.Provider>
  );
}

keepPlace(() => here({}));
render(<Page />, document.body);
