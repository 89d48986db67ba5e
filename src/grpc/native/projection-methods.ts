/**
 * The methods of the Projections service. The leader answers all of them, and {@link Projections}
 * validates the requests and checks the rights.
 */
import { isStoreError } from '../../domain/errors.ts';
import { TRIAL_OUTCOMES } from '../../domain/projection-trial.ts';
import { PROJECTION_STATUSES } from '../../domain/server-projection.ts';
import type { ServerProjection } from '../../domain/server-projection.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ProjectionCall, Projections } from '../../jobs/projections/projections.ts';
import * as wire from '../../wire/gen/graveyar/v1/projections.ts';
import { bindService } from '../calls/bind-service.ts';
import type { RequestOf, ResponseOf } from '../calls/bind-service.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';

type Service = typeof wire.ProjectionsService;
type Key = keyof Service;

/** Returns what {@link Projections} needs of a call: its signal, and the caller's access check. */
export function projectionCall(signal: AbortSignal, { admitted }: ServedCall): ProjectionCall {
  return { signal, guard: admitted?.projections ?? null };
}

/** Returns a handler for each method. The SDK of 0.8.0 checks the `knows…` fields of responses. */
export function projectionMethods(job: Projections, forwarder: Forwarder | null): Record<Key, CallFactory> {
  const atLeader = bindService(wire.ProjectionsService, forwarder);
  const method = <K extends Key>(
    key: K,
    run: (request: RequestOf<Service[K]>, call: ProjectionCall) => Promise<ResponseOf<Service[K]>>,
  ): CallFactory =>
    atLeader(key, {
      target: (request: object) => ('name' in request ? String(request.name) : ''),
      run: (request, signal, call) => run(request, projectionCall(signal, call)),
    });
  return {
    createProjection: method('createProjection', (one, call) =>
      job.create(one, call).then(() => ({ knowsRules: true })),
    ),
    updateProjection: method('updateProjection', ({ name, ...change }, call) =>
      job.update(name, change, call).then(() => ({ knowsRules: true, knowsImport: true })),
    ),
    replaceProjection: method('replaceProjection', async ({ name, ...change }, call) => ({
      etag: await job.update(name, change, call),
    })),
    ensureProjection: method('ensureProjection', async (request, call) => ({
      deployedVersion: await job.ensure(request, call),
    })),
    tryProjection: method('tryProjection', async (request, call) => {
      const report = await job.try(request, call);
      const outcome = (TRIAL_OUTCOMES.indexOf(report.outcome) + 1) as wire.TrialOutcome;
      return { ...report, ...failureOf(report), outcome, knowsResume: true };
    }),
    startProjection: method('startProjection', ({ name }, call) => job.start(name, call)),
    stopProjection: method('stopProjection', ({ name }, call) => job.stop(name, call)),
    resetProjection: method('resetProjection', ({ name }, call) => job.reset(name, call)),
    skipProjectionEvent: method('skipProjectionEvent', async (request, call) => {
      if (request.position === undefined) throw invalidArgument('position', 'is missing', 'the position of the fault');
      await job.skip(request.name, request.position, call);
    }),
    deleteProjection: method('deleteProjection', ({ name, eraseOutput }, call) =>
      job.delete(name, eraseOutput ? 'output' : 'states', call).catch((error: unknown) => {
        // The request may be a retry.
        if (!isStoreError(error) || !error.is('PROJECTION_NOT_FOUND')) throw error;
      }),
    ),
    getProjection: method('getProjection', async ({ name }, call) => ({
      projection: messageOf(await job.get(name, call)),
    })),
    listProjections: method('listProjections', async (_, call) => ({
      projections: (await job.list(call)).map(messageOf),
    })),
    listPartitions: method('listPartitions', ({ name, ...page }, call) => job.partitions(name, page, call)),
    getProjectionState: method('getProjectionState', async (request, call) => {
      const found = await job.state(
        request.name,
        request.partition,
        request.atLeast ?? (request.wait ? 'end' : null),
        call,
      );
      return {
        state: Buffer.from(found.state ?? ''),
        result: Buffer.from(found.result ?? ''),
        position: found.position ?? undefined,
      };
    }),
  };
}

function messageOf({ status, position, logs, ...rest }: ServerProjection): wire.ServerProjection {
  return {
    ...rest,
    status: (PROJECTION_STATUSES.indexOf(status) + 1) as wire.ProjectionStatus,
    ...failureOf(rest),
    etag: rest.etag ?? '',
    deployedVersion: rest.deployedVersion ?? 0,
    declaredBy: rest.declaredBy ?? '',
    position: position ?? undefined,
    logs: [...logs],
    warnings: [...rest.warnings],
  };
}

function failureOf({ error, fault }: Pick<ServerProjection, 'error' | 'fault'>): {
  error: string | undefined;
  fault: wire.ProjectionFault | undefined;
} {
  return { error: error ?? undefined, fault: fault === null ? undefined : { ...fault, line: fault.line ?? undefined } };
}
