/**
 * Decides which consumer groups a caller may use: those whose source its rights cover. A consumer
 * group delivers the events that its creator may read. An ACL may still hide some of them from a
 * consumer, so each delivery is checked too.
 */
import type { GroupSource } from '../domain/consumer-group.ts';
import { isSystemStream } from '../domain/removal/stream-metadata.ts';
import type { Visibility } from '../pipeline/event-pipeline.ts';
import type { StreamAcls } from '../pipeline/system/stream-acls.ts';
import {
  aclNamesOf,
  isAdministrator,
  isGranted,
  mayConsumeByDefault,
  mayReadSource,
  mayTouch,
  mayTouchSource,
  NEEDS,
} from '../domain/access/decide.ts';
import type { GuardedCaller } from './guarded-pipeline.ts';
import type { OpenOperations } from './open-operations.ts';
import type { GroupAction } from '../domain/access/role.ts';

interface GroupGuardParts {
  readonly acls: StreamAcls;
  readonly operations: OpenOperations;
  readonly visibility: Visibility;
  /** Every check waits for it. */
  readonly caughtUp: () => Promise<void> | null;
}

/**
 * An action that a caller lacks. If a grant would not help, `why` has the reason for the error
 * message.
 */
interface Missing {
  readonly action: GroupAction | 'read';
  readonly why: string;
}

export class ConsumerGroupGuard {
  readonly #parts: GroupGuardParts;
  readonly #caller: GuardedCaller;

  constructor(parts: GroupGuardParts, caller: GuardedCaller) {
    this.#parts = parts;
    this.#caller = caller;
  }

  /** Whether the caller may do this to a consumer group with this source. */
  async may(action: GroupAction, source: GroupSource): Promise<boolean> {
    return (await this.#missing(action, source)) === null;
  }

  /** Rejects with PERMISSION_DENIED unless the caller may do this to the consumer group. */
  async check(action: GroupAction | 'read', name: string, source: GroupSource): Promise<void> {
    const missing = await this.#missing(action, source);
    if (missing !== null) throw this.#refusal(missing, name);
  }

  /** Whether the caller has at least one of the two grants that a consumer of this source needs. */
  hasGrantFor(source: GroupSource): boolean {
    const rights = this.#caller.rights();
    return isGranted(rights, 'group-consume', source) || isGranted(rights, 'read', source);
  }

  /**
   * Restricts a new consumer group to the streams that ACLs let the caller read. Otherwise the
   * caller could use filters to guess the ids, types and tags of hidden streams. Rejects with
   * PERMISSION_DENIED.
   */
  async toCreate<Group extends { readonly name: string; readonly source: GroupSource }>(
    group: Group,
  ): Promise<Group & { readonly aclNames?: readonly string[] }> {
    const { name, source } = group;
    await this.check('group-admin', name, source);
    const rights = this.#caller.rights();
    // For a single stream, the check above already covers its ACL.
    return source.kind === 'stream' || isAdministrator(rights) ? group : { ...group, aclNames: aclNamesOf(rights) };
  }

  /**
   * Calls `end` with the error when the caller may no longer do this. Returns a function that stops
   * the checks.
   */
  follow(action: GroupAction | 'read', name: string, source: GroupSource, end: (error: unknown) => void): () => void {
    const { expiresAt } = this.#caller;
    return this.#parts.operations.follow({ check: () => this.check(action, name, source), end, expiresAt });
  }

  /** Rejects with PERMISSION_DENIED unless the caller may read all these streams. */
  async checkEvents(name: string, streamIds: () => Iterable<string>): Promise<void> {
    if (isAdministrator(this.#caller.rights())) return;
    // Without the name of the stream: it may be hidden.
    if ((await this.#parts.visibility.hidden(streamIds)).size === 0) return;
    throw this.#refusal({ action: 'read', why: ", but a stream's ACL hides one of them from this user" }, name);
  }

  /** Rejects with PERMISSION_DENIED unless the caller may read a stream that it has named. */
  async checkStream(streamId: string): Promise<void> {
    await this.#parts.caughtUp();
    const acl = await this.#parts.acls.of(streamId);
    if (!mayTouch(this.#caller.rights(), NEEDS.read, streamId, acl)) {
      throw this.#caller.refuse('read', `stream "${streamId}"`, streamId);
    }
  }

  /** Returns null if the caller has all necessary rights. */
  async #missing(action: GroupAction | 'read', source: GroupSource): Promise<Missing | null> {
    await this.#parts.caughtUp();
    const acl = source.kind === 'stream' ? await this.#parts.acls.of(source.streamId) : null;
    const rights = this.#caller.rights();
    if (action === 'read') {
      const mayRead = mayReadSource(rights, source, acl) || (await this.may('group-consume', source));
      return mayRead ? null : { action, why: '' };
    }
    if (action === 'group-consume' && mayConsumeByDefault(rights, source, acl)) return null;
    if (!mayTouchSource(rights, action, source)) {
      const isSystem = source.kind === 'stream' ? isSystemStream(source.streamId) : source.includeSystem;
      const others =
        source.kind === 'all' && action === 'group-consume' ? ' and users whom the ACL of $all admits' : '';
      return { action, why: isSystem ? `, which include system events: only administrators${others} may use it` : '' };
    }
    if (source.kind === 'all') return mayTouchSource(rights, 'read', source) ? null : { action: 'read', why: '' };
    if (mayTouch(rights, NEEDS.read, source.streamId, acl)) return null;
    return {
      action: 'read',
      why: (acl?.read ?? null) === null ? '' : ", but its stream's ACL does not name this user",
    };
  }

  #refusal({ action, why }: Missing, name: string): Error {
    return this.#caller.refuse(action, `all events of consumer group "${name}"${why}`);
  }
}
