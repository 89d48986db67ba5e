/**
 * Random runs of the SDK's appends against {@link SessionModel}. Each checks what callers rely on,
 * and throws a Violation that names the seed.
 */
import { Metadata } from '@grpc/grpc-js';
import type { Client } from '@grpc/grpc-js';
import { AppendSession } from '../../../src/client/append/append-session.ts';
import { RpcCaller } from '../../../src/client/connection/caller.ts';
import { APPEND } from '../../../src/client/append/shared-appends.ts';
import { encodeAppend } from '../../../src/client/append/encode-append.ts';
import type { Endpoints } from '../../../src/client/connection/endpoints.ts';
import { appendMessage } from '../../../src/client/new-event.ts';
import { Traces } from '../../../src/client/traces/traces.ts';
import type { AppendResult } from '../../../src/domain/append.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { decodeAnswers } from '../../../src/wire/lists/append-answers.ts';
import { encodeList } from '../../../src/wire/lists/requests.ts';
import { AppendEventResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { ensure } from '../../stress/simulation/virtual/violation.ts';
import { eventId } from '../events.ts';
import { ManualClock } from '../manual-clock.ts';
import { SeededRandom } from '../seeded-random.ts';
import { SessionModel } from './session-model.ts';
import type { ModelCall } from './session-model.ts';

/** What the caller of an append got. */
type Outcome = AppendResult | Error;

interface Run {
  readonly seed: number;
  readonly random: SeededRandom;
  readonly model: SessionModel;
  readonly clock: ManualClock;
  readonly caller: RpcCaller;
}

const APPENDS = 40;
const STEPS_MAX = 5_000;
const DEADLINE_MILLIS = 1e9;

function start(seed: number, isOrdered: boolean): Run {
  const random = new SeededRandom(seed, 'sessions');
  const model = new SessionModel(random.fork('model'), isOrdered);
  const clock = new ManualClock();
  const client = clientOf(model);
  const nothing = (): void => undefined;
  const endpoints = {
    next: () => ({ ready: client, address: 'model', answered: nothing }),
    answered: nothing,
    failed: nothing,
    discovers: false,
    isDiscovered: () => false,
    givenUp: false,
    requiresLeader: true,
  } as unknown as Endpoints;
  const settings = {
    deadlineMillis: DEADLINE_MILLIS,
    backoff: { first: 1, longest: 2 },
    clock,
    traces: new Traces(false),
  };
  return { seed, random, model, clock, caller: new RpcCaller(endpoints, settings) };
}

/** A grpc-js client. Its unary call is a call of the model with one append. */
function clientOf(model: SessionModel): Client {
  const unary = (...given: readonly unknown[]): ModelCall => {
    const [append, settle] = [given[3] as Buffer, given[6] as (error: Error | null, answer?: Buffer) => void];
    const call = model.open();
    call.on('error', settle);
    call.on('data', (message: Buffer) => {
      call.end();
      const result = decodeAnswers(message)[0]?.result;
      if (result?.$case === 'success') {
        settle(null, Buffer.from(AppendEventResponse.encode(result.success).finish()));
      } else if (result?.$case === 'failure') {
        const { code, message: details } = result.failure;
        settle(Object.assign(new Error(details), { code, details, metadata: new Metadata() }));
      }
    });
    call.write(encodeList([{ correlationId: 1, request: append }]));
    return call;
  };
  return { makeBidiStreamRequest: () => model.open(), makeUnaryRequest: unary } as unknown as Client;
}

/** Makes the appends at random moments, and resolves when all have an outcome. */
async function outcomes({ seed, random, model, clock }: Run, append: (n: number) => Promise<AppendResult>) {
  const settled: Outcome[] = [];
  let [made, count] = [0, 0];
  for (let steps = 0; count < APPENDS; steps++) {
    ensure(steps < STEPS_MAX, 'every append is answered', () => `${count} of ${APPENDS} are, seed ${seed}`);
    for (let more = random.below(6); more > 0 && made < APPENDS; more--) {
      const n = made++;
      const settle = (outcome: unknown): void => {
        settled[n] = outcome as Outcome;
        count++;
      };
      append(n).then(settle, settle);
    }
    model.step();
    await yieldToEventLoop();
    clock.advance(1);
  }
  return settled;
}

const isRefused = (n: number): boolean => n % 7 === 3;
const eventsOf = (n: number) => [{ id: eventId(n), type: isRefused(n) ? 'refused' : 't' }];

/** Each append got its own answer, and took effect once. */
function checkAnswers({ seed, model }: Run, settled: readonly Outcome[]): void {
  for (const [n, outcome] of settled.entries()) {
    const id = eventId(n);
    if (isRefused(n)) {
      const message = outcome instanceof Error ? outcome.message : `position ${outcome.firstPosition}`;
      ensure(message === `refused ${id}`, 'answers reach their appends', () => `append ${n}: ${message}, seed ${seed}`);
      continue;
    }
    const isOwn = outcome instanceof Error || outcome.firstPosition === model.log.indexOf(id);
    ensure(isOwn, 'answers reach their appends', () => `append ${n} got another position, seed ${seed}`);
    const failed = outcome instanceof Error ? outcome.message : null;
    ensure(failed === null, 'a failure affects one append', () => `append ${n}: ${failed ?? ''}, seed ${seed}`);
  }
  ensure(new Set(model.log).size === model.log.length, 'events are appended once', () => `seed ${seed}`);
}

/** A session whose calls break, with servers of both versions, keeps the order of its appends. */
export async function runOrderedSession(seed: number): Promise<void> {
  const run = start(seed, true);
  const session = new AppendSession(run.caller, { window: run.random.between(1, 20) });
  const settled = await outcomes(run, (n) => session.append('s', eventsOf(n)));
  checkAnswers(run, settled);
  const sorted = [...run.model.log].sort();
  ensure(run.model.log.join() === sorted.join(), 'a session keeps its order', () => `seed ${seed}`);
}

/** Appends that share a call behave like separate unary calls, even when the call breaks. */
export async function runSharedAppends(seed: number): Promise<void> {
  const run = start(seed, false);
  const append = (n: number): Promise<AppendResult> =>
    run.caller.append(APPEND, () => encodeAppend(appendMessage('s', eventsOf(n), 'any')), {});
  checkAnswers(run, await outcomes(run, append));
}
