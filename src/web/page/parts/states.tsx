/**
 * What a view shows while it loads, when it is empty, and when something is wrong.
 */
import type { ComponentChildren, VNode } from 'preact';
import { HttpApiError, isTransient } from '../core/api.ts';
import { refresh } from '../core/refresh.ts';
import type { LoadState } from '../core/use-load.ts';
import { Text } from './text.tsx';
import type { Tone } from './text.tsx';

interface Message {
  title: ComponentChildren;
  children?: ComponentChildren;
}

/** A message that stands out. Screen readers announce it. */
export function Notice({ tone, title, children }: Message & { tone: Tone }): VNode {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <strong>{title}</strong>
      {children && <div>{children}</div>}
    </div>
  );
}

/** Takes the place of a list without rows, and says how to get some. */
export function Empty({ title, children }: Message): VNode {
  return (
    <div class="card empty">
      <strong>{title}</strong>
      {children}
    </div>
  );
}

/** Shows the value once it is there, and any error above it. */
export function Await<T>({ on, children }: { on: LoadState<T>; children: (value: T) => ComponentChildren }): VNode {
  const { value, error, isStale } = on;
  return (
    <>
      {error !== undefined && <LoadError error={error} />}
      {value === undefined && error === undefined && (
        <p class="loading" role="status">
          Loading…
        </p>
      )}
      {value !== undefined && (
        <div class="stack" aria-busy={isStale}>
          {children(value)}
        </div>
      )}
    </>
  );
}

function LoadError({ error }: { error: Error }): VNode | null {
  const status = error instanceof HttpApiError ? error.status : null;
  // The frame reports a member that does not answer, once for all views.
  if (status === 0) return null;
  if (isTransient(error)) {
    return (
      <Notice tone="warning" title="The store cannot answer at the moment">
        <Text of={error.message} />. The page tries again by itself.
      </Notice>
    );
  }
  return (
    <Notice tone="bad" title={<Text of={error.message} />}>
      {status === 403 ? 'An administrator can give you a role that allows it. ' : 'Correct the input or the address. '}
      <button onClick={refresh}>Try again</button>
    </Notice>
  );
}
