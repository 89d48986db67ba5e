/**
 * The erasures by selection that this browser has begun. The store keeps no selection, so only the
 * browser knows that one was cut short.
 *
 * Invariants:
 * - A request is saved before its first page is sent, and gets an outcome only after its last.
 * - Nothing that is saved contains the tag, the value or the prefix.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { GENERAL_LIMITS } from '../../../domain/removal/erasure-advice.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { grouped } from '../core/format.ts';
import { link } from '../core/route.ts';
import { Notice } from '../parts/states.tsx';
import { Text, Time } from '../parts/text.tsx';

export interface SavedRequest {
  readonly id: string;
  readonly lineage: string;
  readonly startedAt: string;
  /** Each of these two is empty if it contains the value. */
  readonly requester: string;
  readonly reason: string;
  /** The events that the dry run has found, and those that the answers have called erased. */
  readonly expected: number;
  readonly events: number;
  readonly warnings: readonly string[];
  /** `isOwn` is false if no event matched, so that the position stands for earlier erasures. */
  readonly outcome?: { readonly position: number | undefined; readonly isOwn: boolean };
  /** Whether the page has seen that the disks and the archive are done. */
  readonly isDone?: boolean;
  /** Whether the user needs no reminder. */
  readonly isClosed?: boolean;
}

/**
 * A proxy may serve several stores under one origin. Each request has a key, so tabs cannot race.
 */
const PREFIX = `graveyar-erasure:${new URL('.', location.href).pathname} `;
const CLOSED_MAX = 20;

function savedRequests(): SavedRequest[] {
  return Object.keys(localStorage)
    .filter((key) => key.startsWith(PREFIX))
    .flatMap((key) => (parseObject(localStorage.getItem(key) ?? '') as SavedRequest | null) ?? [])
    .sort((a, b) => b.startedAt.localeCompare(a.startedAt));
}

/** Saves the request, and drops the oldest closed ones. Throws if the browser has no room. */
export function saveRequest(request: SavedRequest): void {
  const closed = savedRequests().filter(({ isClosed }) => isClosed);
  for (const { id } of closed.slice(CLOSED_MAX)) localStorage.removeItem(PREFIX + id);
  localStorage.setItem(PREFIX + request.id, JSON.stringify(request));
  // The browser tells only the other tabs.
  dispatchEvent(new StorageEvent('storage', { key: PREFIX }));
}

/** Returns the saved requests, newest first. */
export function useRequests(): SavedRequest[] {
  const [requests, setRequests] = useState(savedRequests);
  useLayoutEffect(() => {
    const update = (): void => setRequests(savedRequests());
    addEventListener('storage', update);
    return () => removeEventListener('storage', update);
  }, []);
  return requests;
}

/** Reminds of each open request, except the one that the view shows. It needs no sign-in. */
export function Reminders({ except }: { except?: string | null }): VNode[] {
  const open = useRequests().filter(({ id, isClosed }) => !isClosed && id !== except);
  return open.map((request) => <Reminder key={request.id} {...request} />);
}

/** Says what is open about a request. */
export function Reminder(request: SavedRequest): VNode {
  const { id, startedAt, events, expected, outcome, warnings, isDone, isClosed } = request;
  const state = outcome ? ' needs your attention' : ' is unfinished';
  return (
    <Notice tone="warning" title={['The erasure of ', <Time of={startedAt} />, state]}>
      {outcome === undefined && (
        <p>
          Only {grouped(events)} of {counted(expected, 'event')} are known to be erased. Unless it is still running in a
          tab, repeat it with the same selection, and then dismiss this notice.
        </p>
      )}
      {outcome?.position !== undefined && !isDone && <p>The content may still be on a disk or in the archive.</p>}
      <Sentences of={specificWarnings(warnings)} />
      <div class="buttons">
        <a class="button" href={link('forget', { request: outcome && id })}>
          {outcome ? 'Show what remains to do' : 'Repeat it'}
        </a>
        {!isClosed && <button onClick={() => saveRequest({ ...request, isClosed: true })}>Dismiss</button>}
      </div>
    </Notice>
  );
}

/** Leaves out the warnings that every erasure gets. */
export function specificWarnings(warnings: readonly string[]): string[] {
  return warnings.filter((warning) => !Object.values(GENERAL_LIMITS).includes(warning));
}

/** Shows the warnings about this selection, and folds the general ones away. */
export function Limits({ of }: { of: readonly string[] }): VNode {
  const specific = specificWarnings(of);
  return (
    <>
      {specific.length > 0 && (
        <Notice tone="warning" title="Limitations of this erasure">
          <Sentences of={specific} />
        </Notice>
      )}
      {specific.length < of.length && (
        <details>
          <summary>Limitations of every erasure of this kind</summary>
          <Sentences of={of.filter((warning) => !specific.includes(warning))} />
        </details>
      )}
    </>
  );
}

function Sentences({ of }: { of: readonly string[] }): VNode {
  return (
    <ul class="sentences">
      {of.map((sentence) => (
        <li>
          <Text of={sentence.replace(/\.?$/, '.')} />
        </li>
      ))}
    </ul>
  );
}
