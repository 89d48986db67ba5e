/**
 * The progress of a search, with the button that stops and continues it.
 */
import type { VNode } from 'preact';
import { counted } from '../../../lib/text/quantities.ts';
import { Text } from '../parts/text.tsx';
import type { LoadedWindow } from './event-window.ts';

/** Shows how far the search has come, or nothing when it is over. */
export function SearchProgress({ of: { value, isStopped, setStopped } }: { of: LoadedWindow }): VNode | null {
  if (value === undefined || value.progress === null) return null;
  return (
    <div class="card searching">
      <strong role="status">{isStopped ? 'Stopped' : 'Searching'}</strong>
      <progress aria-label="Searched" value={value.progress} />
      <span class="note">
        {Math.floor(100 * value.progress)} % searched, {counted(value.events.length, 'event')} found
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
