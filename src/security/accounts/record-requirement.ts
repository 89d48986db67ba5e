/**
 * Records in the store that it needs authentication, so that a server which lacks the setting does
 * not open it. Nothing removes the record.
 */
import { defined } from '../../lib/assert.ts';
import { delay } from '../../lib/clock.ts';
import { keepTrying } from '../../runtime/telemetry/keep-trying.ts';
import { encodeChange } from '../access-events.ts';
import type { AccountParts } from './accounts.ts';

const RETRY_MILLIS = 100;

/** Resolves when the store has the record, or the server stops. Only the leader can append it. */
export function recordRequirement(parts: AccountParts, leads: () => boolean): Promise<void> {
  const { pipeline, directory, streams, clock, logger, stopped: signal } = parts;
  const task = { task: 'record that the store needs authentication', clock, logger, signal, pauseMillis: RETRY_MILLIS };
  return keepTrying(task, async () => {
    await streams.$roles.settled();
    while (!directory.needsAuthentication && !leads()) await delay(clock, RETRY_MILLIS, signal);
    if (directory.needsAuthentication) return;
    const events = [encodeChange({ kind: 'roles-enforced', value: {} }, null)];
    const part = { streamId: '$roles', events, expectedVersion: { kind: 'any' } } as const;
    const [result] = await pipeline.append({ streams: [part], condition: null }, signal);
    await streams.$roles.folded(defined(result, 'the result of the append').lastRevision, signal);
  });
}
