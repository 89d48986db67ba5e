/**
 * Keeps a server from creating a store whose backup target already has an archive. The data of that
 * store is then probably on a volume that is not mounted, and a second store would repeat its
 * decisions, such as the number of the first invoice.
 */
import type { Settings } from '../runtime/config/settings.ts';
import { isStoreError, notServing, StoreError } from '../domain/errors.ts';
import type { Clock } from '../lib/clock.ts';
import { errorMessage } from '../lib/error-message.ts';
import { withDeadline } from '../lib/flow/deadline.ts';
import { describeDuration } from '../lib/text/quantities.ts';
import { keepTrying } from '../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { surveyTarget } from '../backup/open-archive.ts';
import type { Survey } from '../backup/open-archive.ts';
import { openTarget } from '../backup/targets/open-target.ts';
import type { Readiness } from './readiness.ts';

const ANSWER_MILLIS = 10_000;
const RETRY_MILLIS = 1_000;
const ADVICE =
  'start the server on the data of that store, run "graveyar backup restore", or give a new store a target of its own';

export interface NewStoreContext {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly readiness: Pick<Readiness, 'startWaitsFor'>;
  readonly interrupted?: AbortSignal;
}

/** Rejects with IDENTITY_CONFLICT if the target has an archive, or NOT_SERVING if it is silent. */
export async function checkNewStore({ archiveTo: url }: Settings, context: NewStoreContext): Promise<void> {
  if (url === null) return;
  const { clock, environment, interrupted = new AbortController().signal } = context;
  const late = (): Error => new Error(`no answer within ${describeDuration(ANSWER_MILLIS)}`);
  const look = async (signal: AbortSignal): Promise<Survey & { readonly path: string }> => {
    const target = await openTarget(url, { clock, signal, environment });
    try {
      return { ...(await surveyTarget(target)), path: target.url };
    } finally {
      target.close();
    }
  };
  const { manifests, unusable, path } = await withDeadline(clock, ANSWER_MILLIS, interrupted, late, look).catch(
    (error: unknown) => {
      throw notServing(
        `cannot check that the target of --archive-to has no archive yet, which is required before a new store is created: ${errorMessage(error)}`,
      );
    },
  );
  if (manifests.length + unusable.length === 0) return;
  const message = `no store is created, because ${path} (--archive-to) has the archive of another store: ${ADVICE}`;
  throw new StoreError('IDENTITY_CONFLICT', message, { path, advice: ADVICE });
}

/** Like {@link checkNewStore}, but it waits until the target answers. */
export async function awaitNewStoreCheck(settings: Settings, context: NewStoreContext): Promise<void> {
  if (settings.archiveTo === null) return;
  const { clock, logger, readiness, interrupted: signal = new AbortController().signal } = context;
  const isExpected = (error: unknown): boolean => isStoreError(error) && error.is('NOT_SERVING');
  readiness.startWaitsFor('the backup target, before it creates a store');
  const task = { task: 'create the store', clock, logger, signal, pauseMillis: RETRY_MILLIS, isExpected };
  await keepTrying(task, () => checkNewStore(settings, context));
  signal.throwIfAborted();
  readiness.startWaitsFor(null);
}
