/**
 * What a projection may read and write: whatever its owner may at this moment.
 */
import type { GroupSource } from '../../domain/consumer-group.ts';
import { permissionDenied } from '../../domain/errors.ts';
import type { OwnerAccess } from '../../security/access-control.ts';
import { mayTouchSource, mayUseProjection, NEEDS } from '../../domain/access/decide.ts';
import type { ScriptDefinition } from './sandbox/script.ts';

export class OwnerRights {
  readonly #name: string;
  readonly #access: OwnerAccess | null;

  /** `access` is null without authentication, where everything is allowed. */
  constructor(name: string, access: OwnerAccess | null) {
    this.#name = name;
    this.#access = access;
  }

  /** Whether the server has authentication. */
  get areChecked(): boolean {
    return this.#access !== null;
  }

  /**
   * Rejects with PERMISSION_DENIED unless the owner may manage the projection and read its whole
   * source. Otherwise a grant that is missing for a minute would leave a silent gap in the states.
   */
  async checkSource({ source }: ScriptDefinition): Promise<void> {
    if (this.#access === null) return;
    const rights = await this.#access.rights();
    const target = `server projection "${this.#name}"`;
    if (!mayUseProjection(rights, 'projection-admin', this.#name)) {
      throw permissionDenied(rights.user, 'projection-admin', target);
    }
    const { streams, filters } = source ?? { streams: [], filters: [null] };
    const hidden = await this.#access.pipeline.visibility.hidden(() => streams);
    const parts = filters.map((filter): GroupSource => ({ kind: 'all', filter, includeSystem: false }));
    if (hidden.size === 0 && parts.every((part) => mayTouchSource(rights, 'read', part))) return;
    throw permissionDenied(rights.user, 'read', `the whole source of ${target}`);
  }

  /** Leaves out the events that an ACL hides from the owner. */
  async visible<Event extends { readonly streamId: string }>(events: readonly Event[]): Promise<readonly Event[]> {
    const hidden = await this.#access?.pipeline.visibility.hidden(() => new Set(events.map((one) => one.streamId)));
    return hidden === undefined || hidden.size === 0 ? events : events.filter(({ streamId }) => !hidden.has(streamId));
  }

  /** Rejects with PERMISSION_DENIED unless the owner may append to the stream. */
  async checkAppend(streamId: string): Promise<void> {
    await this.#access?.pipeline.checkStream(NEEDS.append, streamId);
  }
}
