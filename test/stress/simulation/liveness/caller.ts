/**
 * The calls of one client. The SDK's own `Endpoints` chooses the member, and this file models the
 * connections and retries around it.
 *
 * Invariant: a call has no deadline. The client moves on only when a member refuses or ends the
 * call, or answers no ping. It still reaches a member that is cut off from the other members.
 */
import { Endpoints } from '../../../../src/client/connection/endpoints.ts';
import type { CallPurpose } from '../../../../src/client/connection/endpoints.ts';
import { isRedirect } from '../../../../src/client/connection/retries.ts';
import { errorFromFailure } from '../../../../src/client/error-from-status.ts';
import { GraveyarError, UnavailableError } from '../../../../src/client/errors.ts';
import { isStoreError, StoreError } from '../../../../src/domain/errors.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { Backoff } from '../../../../src/lib/flow/backoff.ts';
import { failureOf } from '../../../../src/wire/status.ts';
import type { WholeMachine } from '../whole/machine.ts';
import type { NodeProcess } from '../whole/node-process.ts';
import { machineAt } from '../whole/world.ts';
import { SECOND } from './world.ts';
import type { LivenessWorld } from './world.ts';

/** The SDK's defaults. */
const BACKOFF = { first: 50, longest: 500 };
const PING_MICROS = 2.5 * SECOND;
const DIAL_MICROS = SECOND;
const HANDSHAKE_MICROS = 2.5 * SECOND;
/** How often a call checks whether its member would answer a ping. */
const CHECK_MICROS = SECOND / 4;

/** What a member does for a call. `isOpen` tells whether the client still listens. */
export type Work<T> = (process: NodeProcess, signal: AbortSignal, isOpen: () => boolean) => Promise<T>;

export class Caller {
  /** The attempts of the current call, for the report of a pause. */
  attempts: string[] = [];
  readonly members: readonly WholeMachine[];
  readonly #world: LivenessWorld;
  readonly #site: WholeMachine;
  readonly #endpoints: Endpoints;
  readonly #connected = new Set<NodeProcess>();

  /** The client runs beside the machine `site`, and knows `members`. */
  constructor(world: LivenessWorld, site: WholeMachine, members: readonly WholeMachine[]) {
    this.#world = world;
    this.#site = site;
    this.members = members;
    const { clock } = defined(site.process, 'a process at the site');
    const addresses = members.map(({ clientAddress }) => clientAddress);
    const options = { tls: null, clock, connectMillis: Infinity, discover: false, useProxy: false };
    this.#endpoints = new Endpoints(addresses, options);
  }

  /** Repeats a call until it succeeds. Rejects with an error that the SDK would not retry. */
  async call<T>(purpose: CallPurpose, work: Work<T>): Promise<T> {
    const backoff = new Backoff(BACKOFF);
    let followsAtOnce = false;
    this.attempts = [];
    for (;;) {
      const connection = this.#endpoints.next(purpose);
      const machine = defined(machineAt(this.#world, connection.address), 'a machine to call');
      this.#note(`asks ${machine.number}`);
      try {
        const answer = await this.#attempt(machine, await this.#connect(machine), work);
        this.#endpoints.answered(connection);
        return answer;
      } catch (error) {
        const failure = retryable(error);
        this.#note(failure.message.slice(0, 60));
        this.#endpoints.failed(connection, failure);
        followsAtOnce = isRedirect(failure) && !followsAtOnce;
        if (!followsAtOnce) await this.#world.sleep(Math.ceil(1_000 * backoff.next()));
      }
    }
  }

  async #connect(machine: WholeMachine): Promise<NodeProcess> {
    const world = this.#world;
    const known = [...this.#connected].find((process) => process === machine.process);
    if (known !== undefined) return known;
    // The SDK first probes the address with a connection of its own.
    await world.sleep(world.tcp.silent.has(machine) ? DIAL_MICROS : 2 * this.#delay(machine));
    const { process } = machine;
    if (process?.pipeline == null) throw unavailable('no connection');
    const deadline = world.scheduler.now + HANDSHAKE_MICROS;
    await world.sleep((world.profile.hasTlsDelay ? 3 : 2) * 2 * this.#delay(machine));
    while (machine.paused) {
      if (world.scheduler.now >= deadline) throw unavailable('no handshake');
      await world.sleep(Math.min(CHECK_MICROS, deadline - world.scheduler.now));
    }
    this.#connected.add(process);
    return process;
  }

  async #attempt<T>(machine: WholeMachine, process: NodeProcess, work: Work<T>): Promise<T> {
    const { scheduler, tcp } = this.#world;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const over = new AbortController();
    let isOpen = true;
    process.later(this.#delay(machine), () => {
      work(process, over.signal, () => isOpen).then(
        (value) => scheduler.after(this.#delay(machine), () => resolve(value)),
        (error: unknown) => scheduler.after(this.#delay(machine), () => reject(error)),
      );
    });
    const check = (heardAt: number): void => {
      if (!isOpen) return;
      const isSilent = machine.paused || tcp.silent.has(machine);
      if (isSilent ? scheduler.now - heardAt < PING_MICROS : process.alive()) {
        const lastHeardAt = isSilent ? heardAt : scheduler.now;
        scheduler.after(CHECK_MICROS, () => check(lastHeardAt));
        return;
      }
      this.#connected.delete(process);
      process.later(0, () => over.abort(new StoreError('CANCELLED', 'the client is gone', { reason: 'gone' })));
      reject(unavailable('the connection is lost'));
    };
    check(scheduler.now);
    return promise.finally(() => (isOpen = false));
  }

  #delay(machine: WholeMachine): number {
    return this.#world.tcp.link(this.#site, machine).delay();
  }

  #note(what: string): void {
    this.attempts.push(`${(this.#world.scheduler.now / SECOND).toFixed(1)} s ${what}`);
  }
}

function unavailable(message: string): Error {
  return new UnavailableError('UNAVAILABLE', message);
}

/** Returns the error as the SDK sees it. Throws it if it allows no retry. */
function retryable(error: unknown): Error {
  const failure = isStoreError(error) ? errorFromFailure(failureOf(error)) : error;
  if (failure instanceof GraveyarError && failure.retryable) return failure;
  throw error;
}
