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
import { decodeRequest } from '../../wire/request-reader.ts';
import { leaderCalls } from '../calls/forwarded-method.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import type { CallFactory, UnaryMethod } from '../calls/unary-call.ts';

type Key = keyof typeof wire.ProjectionsService;

const NO_FIELDS = new Uint8Array(0);

/** Returns what {@link Projections} needs of a call: its signal, and the caller's access check. */
export function projectionCall(signal: AbortSignal, { admitted }: ServedCall): ProjectionCall {
  return { signal, guard: admitted?.projections ?? null };
}

/**
 * Returns a handler for each method. The `knows…` fields of responses tell the client that this
 * server has read request fields that older releases ignore.
 */
export function projectionMethods(job: Projections, forwarder: Forwarder | null): Record<Key, CallFactory> {
  const method = <Request extends object>(
    key: Key,
    type: wire.MessageFns<Request>,
    run: (request: Request, call: ProjectionCall) => Promise<unknown>,
  ): CallFactory => {
    const definition: UnaryMethod<Request, unknown> = {
      read: (message) => decodeRequest(type, message),
      target: (request) => ('name' in request ? String(request.name) : ''),
      run: (request, signal, call) => run(request, projectionCall(signal, call)),
      encode: (response) => (response instanceof Uint8Array ? response : NO_FIELDS),
    };
    const repeatable = true;
    return leaderCalls(definition, wire.ProjectionsService[key].path, forwarder, repeatable);
  };
  return {
    createProjection: method('createProjection', wire.CreateProjectionRequest, (one, call) =>
      job.create(one, call).then(() => wire.CreateProjectionResponse.encode({ knowsRules: true }).finish()),
    ),
    updateProjection: method('updateProjection', wire.UpdateProjectionRequest, ({ name, ...change }, call) =>
      job
        .update(name, change, call)
        .then(() => wire.UpdateProjectionResponse.encode({ knowsRules: true, knowsImport: true }).finish()),
    ),
    replaceProjection: method('replaceProjection', wire.ReplaceProjectionRequest, async ({ name, ...change }, call) =>
      wire.ReplaceProjectionResponse.encode({ etag: await job.update(name, change, call) }).finish(),
    ),
    tryProjection: method('tryProjection', wire.TryProjectionRequest, async (request, call) => {
      const report = await job.try(request, call);
      const outcome = (TRIAL_OUTCOMES.indexOf(report.outcome) + 1) as wire.TrialOutcome;
      return wire.TryProjectionResponse.encode({ ...report, ...failureOf(report), outcome }).finish();
    }),
    startProjection: method('startProjection', wire.StartProjectionRequest, ({ name }, call) => job.start(name, call)),
    stopProjection: method('stopProjection', wire.StopProjectionRequest, ({ name }, call) => job.stop(name, call)),
    resetProjection: method('resetProjection', wire.ResetProjectionRequest, ({ name }, call) => job.reset(name, call)),
    skipProjectionEvent: method('skipProjectionEvent', wire.SkipProjectionEventRequest, async (request, call) => {
      if (request.position === undefined) throw invalidArgument('position', 'is missing', 'the position of the fault');
      await job.skip(request.name, request.position, call);
    }),
    deleteProjection: method('deleteProjection', wire.DeleteProjectionRequest, ({ name, eraseOutput }, call) =>
      job.delete(name, eraseOutput ? 'output' : 'states', call).catch((error: unknown) => {
        // The request may be a retry.
        if (!isStoreError(error) || !error.is('PROJECTION_NOT_FOUND')) throw error;
      }),
    ),
    getProjection: method('getProjection', wire.GetProjectionRequest, async ({ name }, call) =>
      wire.GetProjectionResponse.encode({ projection: messageOf(await job.get(name, call)) }).finish(),
    ),
    listProjections: method('listProjections', wire.ListProjectionsRequest, async (_, call) =>
      wire.ListProjectionsResponse.encode({ projections: (await job.list(call)).map(messageOf) }).finish(),
    ),
    getProjectionState: method('getProjectionState', wire.GetProjectionStateRequest, async (request, call) => {
      const found = await job.state(
        request.name,
        request.partition,
        request.atLeast ?? (request.wait ? 'end' : null),
        call,
      );
      return wire.GetProjectionStateResponse.encode({
        state: Buffer.from(found.state ?? ''),
        result: Buffer.from(found.result ?? ''),
        position: found.position ?? undefined,
      }).finish();
    }),
  };
}

function messageOf({ status, position, logs, ...rest }: ServerProjection): wire.ServerProjection {
  return {
    ...rest,
    status: (PROJECTION_STATUSES.indexOf(status) + 1) as wire.ProjectionStatus,
    ...failureOf(rest),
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
