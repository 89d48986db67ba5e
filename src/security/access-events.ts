/**
 * The events of the system streams `$users`, `$roles` and `$tokens`, and their JSON. Each describes
 * one user, role or token completely, or entries of the default ACL, or says that the store needs
 * authentication. Decoding is total: an event that this version does not understand changes
 * nothing.
 *
 * A disabled user is stored as a removal that still describes the user. So a release before 0.4.0
 * shuts the user out too, after a rollback or in its restore.
 */
import { randomUUID } from 'node:crypto';
import type { ProposedEvent, RecordedEvent } from '../domain/event.ts';
import { ACL_LISTS } from '../domain/removal/metadata-document.ts';
import { decodeObject } from '../lib/text/raw-members.ts';
import type { StoredPassword } from './authentication/password-hasher.ts';
import type { DefaultAclChange } from '../domain/access/default-acl.ts';
import { ACTIONS } from '../domain/access/role.ts';
import type { AccessAction, StoredGrant, StoredRole } from '../domain/access/role.ts';

/** The streams. Only the Access service appends to them. */
export const ACCESS_STREAMS = ['$users', '$roles', '$tokens'] as const;
export type AccessStream = (typeof ACCESS_STREAMS)[number];

export interface StoredUser {
  readonly name: string;
  readonly roles: readonly string[];
  /** Null: the user cannot sign in with a password. */
  readonly password: StoredPassword | null;
  /** A disabled user keeps its password, roles and tokens, but none of them works. */
  readonly disabled?: true;
  /** The user came from KurrentDB, and nobody has changed it, so another import may replace it. */
  readonly imported?: true;
}

export interface StoredToken {
  readonly id: string;
  readonly user: string;
  readonly description: string;
  /** SHA-256 of the secret, in base64url. */
  readonly hash: string;
  /** Microseconds since the epoch. */
  readonly expiresAt: number;
  /** Marks a sign-in token: the salt of the password, or the id of the token, behind it. */
  readonly parent?: string;
}

/** What one event says. */
export type AccessChange =
  | { readonly kind: 'user'; readonly value: StoredUser }
  | { readonly kind: 'user-removed'; readonly value: { readonly name: string } }
  | { readonly kind: 'role'; readonly value: StoredRole }
  | { readonly kind: 'role-removed'; readonly value: { readonly name: string } }
  | { readonly kind: 'role-defaults'; readonly value: DefaultAclChange }
  | { readonly kind: 'roles-enforced'; readonly value: object }
  | { readonly kind: 'token'; readonly value: StoredToken }
  | { readonly kind: 'token-revoked'; readonly value: { readonly id: string } };

/** The stream that keeps the change. */
export function streamOf({ kind }: AccessChange): AccessStream {
  if (kind.startsWith('user')) return '$users';
  return kind.startsWith('role') ? '$roles' : '$tokens';
}

/** Encodes a change. `by` is the user who makes it; null: unknown. */
export function encodeChange({ kind, value }: AccessChange, by: string | null): ProposedEvent {
  const json = (content: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(content));
  return {
    id: randomUUID(),
    type: kind === 'user' && value.disabled === true ? '$user-removed' : `$${kind}`,
    data: json(value),
    contentType: 'application/json',
    metadata: json({ by }),
    tags: [],
  };
}

/** Decodes an event. Null: it is not a change, or this version does not understand it. */
export function decodeChange({ type, data }: Pick<RecordedEvent, 'type' | 'data'>): AccessChange | null {
  const members = decodeObject(data) ?? {};
  const { name, id } = members;
  const disabled = members['disabled'] === true;
  switch (type === '$user-removed' && disabled ? '$user' : type) {
    case '$user':
      return readUser(members);
    case '$role': {
      const { grants } = members;
      if (!isText(name) || !Array.isArray(grants)) return null;
      return { kind: 'role', value: { name, grants: grants.map(readGrant).filter((grant) => grant !== null) } };
    }
    case '$role-defaults': {
      const { entries, isComplete } = members;
      return isEntries(entries) ? { kind: 'role-defaults', value: { entries, isComplete: isComplete === true } } : null;
    }
    case '$token': {
      const { user, description, hash, expiresAt, parent } = members;
      if (!isText(id) || !isText(user) || !isText(description) || !isText(hash) || !isCount(expiresAt)) return null;
      return { kind: 'token', value: { id, user, description, hash, expiresAt, ...(isText(parent) && { parent }) } };
    }
    case '$roles-enforced':
      return { kind: 'roles-enforced', value: {} };
    case '$user-removed':
      return isText(name) ? { kind: 'user-removed', value: { name } } : null;
    case '$role-removed':
      return isText(name) ? { kind: 'role-removed', value: { name } } : null;
    case '$token-revoked':
      return isText(id) ? { kind: 'token-revoked', value: { id } } : null;
    default:
      return null;
  }
}

function readUser(members: Readonly<Record<string, unknown>>): AccessChange | null {
  const { name, roles, password, disabled, imported } = members;
  if (!isText(name) || !isTexts(roles)) return null;
  const user = { name, roles, password: readPassword(password) };
  return {
    kind: 'user',
    value: { ...user, ...(disabled === true && { disabled }), ...(imported === true && { imported }) },
  };
}

function readPassword(value: unknown): StoredPassword | null {
  const { salt, hash, cost, kurrentSalt } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (!isText(salt) || !isText(hash)) return null;
  if (!Array.isArray(cost)) return isText(kurrentSalt) ? { salt, hash, kurrentSalt } : null;
  const [n, r, p] = cost as readonly unknown[];
  return isCount(n) && isCount(r) && isCount(p) ? { salt, hash, cost: [n, r, p] } : null;
}

/** Leaves out actions that this version does not know. */
function readGrant(value: unknown): StoredGrant | null {
  const { actions, streams } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (!isTexts(actions) || !isText(streams)) return null;
  return { actions: actions.filter(isAction), streams };
}

/** Whether the text names an action. */
export function isAction(text: string): text is AccessAction {
  return (ACTIONS as readonly string[]).includes(text);
}

function isEntries(value: unknown): value is DefaultAclChange['entries'] {
  const isAcl = (acl: Readonly<Record<string, unknown>> | null): boolean =>
    acl === null || ACL_LISTS.every((list) => acl[list] === null || isTexts(acl[list]));
  return typeof value === 'object' && value !== null && Object.values(value).every(isAcl);
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every(isText);
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
