/**
 * Keeps a server without `--authentication` from serving a store that needs it. Such a server
 * starts again with authentication, because its calls and jobs are built without their guards.
 */
import { notServing } from '../../domain/errors.ts';
import type { Settings } from '../../runtime/config/settings.ts';
import type { CallContext } from '../../grpc/calls/call-context.ts';
import type { Clock } from '../../lib/clock.ts';
import { SystemStream } from '../../pipeline/system/system-stream.ts';
import type { ReplicatedNode } from '../../storage/ports/replicated-node.ts';
import { decodeChange } from '../../security/access-events.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';

const UNKNOWN = notServing('this member cannot yet read whether its store needs authentication');
const RESTARTING = notServing('the store needs authentication, and this member restarts to require it');

export interface RequirementWatch {
  /** Aborted as soon as this member has the record that its store needs authentication. */
  readonly found: AbortSignal;
  /** Refuses the calls from then on, and as long as the member cannot tell. */
  guard(calls: Pick<CallContext, 'close' | 'reopen'>): void;
  stop(): void;
}

/**
 * Resolves when the member's own data is searched, or cannot be read. Resolves to null if the
 * settings decide, and in quarantine, where a member serves nothing.
 */
export async function watchRequirement(
  { authentication, disableAuthentication }: Settings,
  { store, admin }: Pick<ReplicatedNode, 'store' | 'admin'>,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<RequirementWatch | null> {
  if (authentication || disableAuthentication || admin.status().quarantine !== null) return null;
  const found = new AbortController();
  found.signal.addEventListener('abort', () => {
    logger.info(
      'the store needs authentication, so this server requires it; --disable-authentication gives every client full access instead',
    );
  });
  const first = Promise.withResolvers<null>();
  let isUnknown = false;
  let calls: Parameters<RequirementWatch['guard']>[0] | null = null;
  const judge = (): void => {
    if (found.signal.aborted) calls?.close(RESTARTING);
    else if (isUnknown) calls?.close(UNKNOWN);
    else calls?.reopen();
  };
  const roles = new SystemStream(
    store,
    '$roles',
    (event) => {
      if (decodeChange(event)?.kind !== 'roles-enforced') return;
      found.abort();
      // The store calls this before any reader sees a later event.
      judge();
    },
    clock,
    {
      logger,
      onProblem: (problem) => {
        isUnknown = problem !== null;
        first.resolve(null);
        judge();
      },
    },
  );
  await Promise.race([roles.settled(), first.promise]);
  return {
    found: found.signal,
    guard(guarded) {
      calls = guarded;
      judge();
    },
    stop: () => roles.stop(),
  };
}
