/**
 * The credentials that the page sends. All tabs share those that are saved.
 *
 * Invariant: only a sign-in token or a JWT is saved, never a password or a long-lived token.
 */
import { parseObject } from '../../../lib/text/raw-members.ts';
import { refresh } from './refresh.ts';

export interface PageCredentials {
  /** The value of the header Authorization. */
  readonly header: string;
  /** What the user has typed: `password`, `token` or `jwt`. */
  readonly by: string;
}

/** A proxy may serve several stores under one origin, and none may get the token of another. */
const KEY = `graveyar-sign-in:${new URL('.', location.href).pathname}`;

/** Credentials that could not be exchanged for a sign-in token yet. */
let unsaved: PageCredentials | null = null;

addEventListener('storage', ({ key }) => {
  if (key !== KEY && key !== null) return;
  unsaved = null;
  refresh();
});

/** Returns null if a certificate or a proxy has signed the user in, or nobody is signed in. */
export function currentCredentials(): PageCredentials | null {
  const { header, by } = parseObject(localStorage.getItem(KEY) ?? '') ?? {};
  return unsaved ?? (typeof header === 'string' && typeof by === 'string' ? { header, by } : null);
}

/** Returns whether the credentials are only in the memory of this tab. */
export function isUnsaved(): boolean {
  return unsaved !== null;
}

/** Replaces the credentials, and has all views load again. Null signs all tabs out. */
export function setCredentials(credentials: PageCredentials | null, how: 'saved' | 'unsaved' = 'unsaved'): void {
  unsaved = how === 'unsaved' ? credentials : null;
  if (how === 'saved') localStorage.setItem(KEY, JSON.stringify(credentials));
  else localStorage.removeItem(KEY);
  refresh();
}
