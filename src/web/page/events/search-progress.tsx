/**
 * The progress of a search, with the button that stops and continues it.
 */
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { counted, timeLeft } from '../../../lib/text/quantities.ts';
import { Text } from '../parts/text.tsx';
import { monotonicMillis } from '../time.ts';
import type { LoadedWindow } from './event-window.ts';

/** Shows how far the search has come, or nothing when it is over. */
export function SearchProgress({ of: { value, isStopped, setStopped } }: { of: LoadedWindow }): VNode | null {
  const progress = value?.progress ?? null;
  const isRunning = progress !== null && !isStopped;
  const start = useMemo(() => ({ millis: monotonicMillis(), progress: progress ?? 0 }), [isRunning]);
  if (value === undefined || progress === null) return null;
  const done = progress - start.progress;
  return (
    <div class="card searching">
      <strong role="status">{isStopped ? 'Stopped' : 'Searching'}</strong>
      <progress aria-label="Searched" value={progress} />
      <span class="note">
        {Math.floor(100 * progress)} % searched, {counted(value.events.length, 'event')} found
        {isRunning &&
          done > 0 &&
          `, ${timeLeft(((monotonicMillis() - start.millis) / 1000) * ((1 - progress) / done))}`}
      </span>
      <button onClick={() => setStopped(!isStopped)}>{isStopped ? 'Continue' : 'Stop'}</button>
      {value.advice !== undefined && (
        <p class="note">
          <Text of={value.advice} />
        </p>
      )}
    </div>
  );
}
