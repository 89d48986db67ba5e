/**
 * The Projections service, over server projections. The job checks the rights, and a follower
 * redirects the client. A system projection is stored only from its first Enable on.
 */
import { status as Code } from '@grpc/grpc-js';
import { isStoreError } from '../../../domain/errors.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import type { NewProjection, ProjectionCall, Projections } from '../../../jobs/projections/projections.ts';
import { kurrentStateJson } from '../../../jobs/projections/sandbox/script.ts';
import {
  KURRENT_SCRIPTS,
  SYSTEM_FILTERS,
  SYSTEM_NAMES,
  SYSTEM_SCRIPTS,
} from '../../../jobs/projections/sandbox/system-scripts.ts';
import { clip } from '../../../wire/error-details.ts';
import * as wire from '../../../wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { ProtocolError } from '../../../wire/status.ts';
import { StreamingCall } from '../../calls/streaming-call.ts';
import { unary } from '../../calls/unary-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { projectionCall } from '../../native/projection-methods.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { detailsOf, unstoredDetails } from './statistics.ts';

const NO_FIELDS = new Uint8Array(0);
const STATE_DEPTH_MAX = 1000;

export function projectionMethods(
  parts: StoreParts,
  job: Projections,
): Record<keyof typeof wire.ProjectionsService, CallFactory> {
  // The messages of State and Result have the same fields.
  const reading = (part: 'state' | 'result'): CallFactory =>
    method(optionsOf(wire.StateReq), async ({ name, partition }, call) => {
      const found = await unlessUnstored(name, job.state(name, partition, null, call));
      // Clients expect an empty object before the first event. KurrentDB also sends it for null.
      let json = found === null || found.state === null ? '{}' : (found[part] ?? 'null');
      const shown = json === found?.state ? kurrentStateJson(json) : json;
      if ((json === 'null' || shown !== json) && (await job.get(name, call)).kurrentRules)
        json = json === 'null' ? '{}' : shown;
      return wire.StateResp.encode({ state: parseShallow(json, part) }).finish();
    });
  return {
    create: method(readCreate, async (projection, call, deadline) => {
      await job.create(projection, call).catch((error: unknown) => {
        throw isStoreError(error) && error.is('PROJECTION_EXISTS') ? refusal(error.message, 'Conflict') : error;
      });
      await job.awaitCatchUp(projection.name, deadline);
    }),
    update: method(optionsOf(wire.UpdateReq), async ({ name, query, emitOption }, call, deadline) => {
      refuseAmong(SYSTEM_NAMES, name, 'configured');
      const emit = emitOption?.$case === 'emitEnabled' ? emitOption.emitEnabled : undefined;
      await job.update(name, { script: query, emit }, call);
      await job.awaitCatchUp(name, deadline);
    }),
    delete: method(optionsOf(wire.DeleteReq), async ({ name, deleteEmittedStreams }, call) => {
      refuseAmong(SYSTEM_NAMES, name, 'deleted');
      call.guard?.check('projection-admin', name);
      if ((await job.get(name, call)).status === 'running')
        throw refusal(`disable the projection "${name}" first`, 'OperationFailed');
      await job.delete(name, deleteEmittedStreams ? 'emitted' : 'states', call);
    }),
    enable: method(optionsOf(wire.EnableReq), ({ name }, call) => enable(job, name, call)),
    disable: method(optionsOf(wire.DisableReq), ({ name, writeCheckpoint }, call) => {
      refuseAmong(SYSTEM_FILTERS, name, 'stopped');
      return unlessUnstored(name, writeCheckpoint ? job.stop(name, call) : job.abort(name, call));
    }),
    reset: method(optionsOf(wire.ResetReq), ({ name }, call) => unlessUnstored(name, job.reset(name, call))),
    state: reading('state'),
    result: reading('result'),
    statistics: (base, context, path) =>
      new StreamingCall(base, context, path, {
        read: optionsOf(wire.StatisticsReq),
        run: (options: wire.StatisticsReq_Options, signal, call) =>
          statistics(parts, job, options, projectionCall(signal, call)),
        encode: (details) => wire.StatisticsResp.encode({ details }).finish(),
        endless: false,
      }),
    // All progress is stored, so a restart comes down to another attempt at each fault.
    restartSubsystem: method(
      () => ({ name: '' }),
      async (_, call) => {
        for (const { name, status } of await job.list(call)) {
          if (status === 'faulted' && call.guard?.may('projection-admin', name) !== false) await job.start(name, call);
        }
      },
    ),
  };
}

/** This API sends a state as nested messages, whose encoder uses the stack for each level. */
function parseShallow(json: string, part: string): unknown {
  const value: unknown = JSON.parse(json);
  let depth = 0;
  const isNested = (one: unknown): one is object => typeof one === 'object' && one !== null;
  for (let level = [value].filter(isNested); level.length > 0; depth += 1)
    level = level.flatMap((one): unknown[] => Object.values(one)).filter(isNested);
  if (depth <= STATE_DEPTH_MAX) return value;
  const rule = `at most ${STATE_DEPTH_MAX} levels in KurrentDB's API; "graveyar projections state" reads any depth`;
  throw invalidArgument('options.name', `the ${part} of this projection has ${depth} levels`, rule);
}

/** The response has no fields, unless `run` returns its bytes. */
function method<Options extends { readonly name: string }>(
  read: (message: Uint8Array) => Options,
  run: (options: Options, call: ProjectionCall, deadline: number) => Promise<unknown>,
): CallFactory {
  return unary({
    read,
    target: ({ name }) => clip(name),
    run: async (options, signal, call) => run(options, projectionCall(signal, call), call.deadline),
    encode: (response) => (response instanceof Uint8Array ? response : NO_FIELDS),
  });
}

function optionsOf<Options>(type: wire.MessageFns<{ options: Options | undefined }>): (message: Uint8Array) => Options {
  return (message) => {
    const { options } = decodeRequest(type, message);
    if (options === undefined) throw invalidArgument('options', 'must be set');
    return options;
  };
}

function readCreate(message: Uint8Array): NewProjection {
  const { mode, query } = optionsOf(wire.CreateReq)(message);
  if (mode?.$case !== 'continuous') {
    throw invalidArgument('options.mode', 'one-time and transient projections are not supported; use "graveyar query"');
  }
  const { name, emitEnabled, trackEmittedStreams } = mode.continuous;
  return {
    name,
    script: query,
    emit: emitEnabled,
    tracksStreams: trackEmittedStreams,
    stopped: false,
    kurrentRules: true,
  };
}

async function enable(job: Projections, name: string, call: ProjectionCall): Promise<void> {
  const script = SYSTEM_SCRIPTS.get(name);
  if ((await unlessUnstored(name, job.start(name, call))) !== null || script === undefined) return;
  const ruled = KURRENT_SCRIPTS.get(name);
  try {
    const projection = { name, script: ruled ?? script, kurrentRules: ruled !== undefined };
    await job.create({ ...projection, emit: true, stopped: false }, call);
  } catch (error) {
    // Several instances of an application may enable it at the same time.
    if (!isStoreError(error) || !error.is('PROJECTION_EXISTS')) throw error;
  }
}

async function* statistics(
  parts: StoreParts,
  job: Projections,
  { mode }: wire.StatisticsReq_Options,
  call: ProjectionCall,
): AsyncGenerator<wire.StatisticsResp_Details> {
  if (mode?.$case === 'oneTime' || mode?.$case === 'transient') return;
  if (mode?.$case === 'name') {
    const found = await unlessUnstored(mode.name, job.get(mode.name, call));
    yield found === null
      ? unstoredDetails(mode.name)
      : await detailsOf(found, job, await positionsOf(parts, call.signal));
    return;
  }
  const stored = await job.list(call);
  const positions = await positionsOf(parts, call.signal);
  for (const name of SYSTEM_NAMES) {
    const isVisible = call.guard?.may('projection-read', name) ?? true;
    if (isVisible && !stored.some((one) => one.name === name)) yield unstoredDetails(name);
  }
  for (const projection of stored) yield await detailsOf(projection, job, positions);
}

/** Resolves with null if the call is about a system projection that is not stored. */
async function unlessUnstored<T>(name: string, outcome: Promise<T>): Promise<T | null> {
  try {
    return await outcome;
  } catch (error) {
    if (SYSTEM_NAMES.includes(name) && isStoreError(error) && error.is('PROJECTION_NOT_FOUND')) return null;
    throw error;
  }
}

function refuseAmong(names: readonly string[], name: string, change: string): void {
  if (names.includes(name)) throw invalidArgument('options.name', `the system projection ${name} cannot be ${change}`);
}

/** KurrentDB has no status for these refusals, so clients search for the text in parentheses. */
function refusal(reason: string, received: 'Conflict' | 'OperationFailed'): Error {
  return new ProtocolError(
    Code.UNKNOWN,
    `${reason} (Envelope callback expected Updated, received ${received} instead)`,
  );
}
