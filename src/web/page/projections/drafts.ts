/**
 * Unsaved changes to projections. They are in the session storage, so they survive a reload, and
 * two tabs never overwrite each other's text.
 *
 * Invariant: a draft is shown only to the user who wrote it, and only for the same store.
 */
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { Me } from '../core/shapes.ts';
import type { Projection } from './projections.tsx';

/** `etag` names the saved version that the changes are based on. */
export type Draft = Pick<Projection, 'name' | 'script' | 'emit' | 'kurrentRules' | 'etag'>;

/** A proxy may serve several stores under one origin. */
const PREFIX = `graveyar-draft:${new URL('.', location.href).pathname} `;

function prefixOf({ user = '' }: Me): string {
  return PREFIX + JSON.stringify(user);
}

/** Returns the key of a projection's draft. The name is empty for a new projection. */
export function draftKey(me: Me, name: string): string {
  return prefixOf(me) + JSON.stringify([me.lineage, name]);
}

/** Returns null if there is no draft. */
export function readDraft(key: string): Draft | null {
  return parseObject(sessionStorage.getItem(key) ?? '') as Draft | null;
}

/** Returns false if the browser has no room for the draft. */
export function keepDraft(key: string, draft: Draft): boolean {
  try {
    sessionStorage.setItem(key, JSON.stringify(draft));
    return true;
  } catch {
    return false;
  }
}

/** Removes a draft that was saved or discarded. */
export function dropDraft(key: string): void {
  sessionStorage.removeItem(key);
}

/** Removes what other users have left in this tab. A user who signs in again keeps the drafts. */
export function dropDraftsOfOthers(me: Me): void {
  for (const key of Object.keys(sessionStorage)) {
    if (key.startsWith(PREFIX) && !key.startsWith(prefixOf(me))) dropDraft(key);
  }
}
