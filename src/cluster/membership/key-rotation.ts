/**
 * Replaces the key of the cluster, by which its members recognise each other, without cutting off
 * any member. The steps are configuration changes:
 *
 * 1. All members also accept the new key.
 * 2. They prove the new key, and still accept the old one.
 * 3. They accept only the new key.
 *
 * Invariant: the leader takes the next step only when every member has the last one on disk. So
 * while a member is down, both keys stay valid. The next leader continues a rotation.
 */
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { keepTrying } from '../../runtime/telemetry/keep-trying.ts';
import type { MemberReports } from './member-report.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import { isRotating } from './cluster-secrets.ts';
import { memberIds } from './configuration.ts';
import type { RaftAdmin } from './raft-admin.ts';

export interface KeyRotationParts {
  readonly driver: RaftDriver;
  readonly admin: Pick<RaftAdmin, 'changeKeys'>;
  readonly reports: MemberReports;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends all work. */
  readonly signal: AbortSignal;
}

export class KeyRotation {
  readonly #parts: KeyRotationParts;
  #isRunning = false;

  constructor(parts: KeyRotationParts) {
    this.#parts = parts;
  }

  /**
   * Continues a rotation. To be called after each configuration change, and when the leader has
   * changed.
   */
  check(): void {
    if (!this.#isRunning && this.#isWanted()) void this.#run();
  }

  #isWanted(): boolean {
    const { driver } = this.#parts;
    return driver.leading && isRotating(driver.configuration.secrets);
  }

  /** Whether every member has the keys in force on its disk. */
  #isEverywhere(): boolean {
    const { driver, reports } = this.#parts;
    const { confState, secrets } = driver.configuration;
    const step = secrets.keyStep ?? 0;
    const ids = memberIds(confState);
    return ids.size === 1 || [...ids].every((id) => (reports.of(id)?.keyStep ?? 0) >= step);
  }

  async #run(): Promise<void> {
    const { driver, clock, logger, signal } = this.#parts;
    const pauseMillis = driver.electionMillis;
    this.#isRunning = true;
    await keepTrying({ task: 'rotate the cluster key', clock, logger, signal, pauseMillis }, async () => {
      while (this.#isWanted()) {
        if (this.#isEverywhere()) await this.#step();
        if (this.#isWanted()) await delay(clock, pauseMillis, signal);
      }
    });
    this.#isRunning = false;
  }

  /** Rejects while another configuration change is in progress. */
  async #step(): Promise<void> {
    const { driver, admin, logger, signal } = this.#parts;
    await admin.changeKeys(signal);
    const isOver = !isRotating(driver.configuration.secrets);
    logger.info(isOver ? 'the old cluster key is no longer valid' : 'all members have the new cluster key');
  }
}
