/**
 * Who may read what in the source, and in this store after the take-over. The parts of the
 * take-over enter what they find and write, also in a dry run. All names are those of this store.
 */
import type { GroupSource } from '../../../../domain/consumer-group.ts';
import type { StreamAcl } from '../../../../domain/removal/metadata-document.ts';
import { defaultNames, EVERYBODY } from '../../../../domain/access/default-acl.ts';
import type { DefaultAcl } from '../../../../domain/access/default-acl.ts';
import { AccessDirectory } from '../../../../security/directory.ts';
import { ADMINISTRATOR } from '../../../../domain/access/role.ts';

/** A persistent subscription, with the stream or view that it reads in the source. */
export interface PlannedGroup {
  readonly name: string;
  readonly stream: string;
  readonly source: GroupSource;
}

/** The `$r` of a stream in both stores. */
export type Readers = Readonly<Record<'there' | 'here', StreamAcl['read']>>;

/** What the plan of a stream needs from the rights of a move, and tells them. */
export interface StreamRights {
  /** Returns who may read the stream's metadata in the source, if its ACL has no `$mr`. */
  metadataReaders(stream: string): readonly string[] | undefined;
  /** Notes the readers of a stream, under the name that it has here. */
  addStream(stream: string, readers: Readers): void;
}

export class AccessPlan {
  /** The users, roles and default ACL of this store. */
  readonly here = new AccessDirectory();
  /** The enabled users of the source, each with its own name and those of its groups. */
  readonly users = new Map<string, ReadonlySet<string>>();
  /** The `$r` of each view in the source, and of each stream that has a subscription. */
  readonly readers = new Map<string, StreamAcl['read']>();
  groups: PlannedGroup[] = [];
  /** The roles that every imported user gets. */
  readonly roles: string[] = [];
  /** The source's `$settings`. */
  settings: DefaultAcl = new Map();

  /** Returns the names that KurrentDB admits to a stream or view, besides administrators. */
  readersInSource(stream: string): readonly string[] {
    return this.readers.get(stream) ?? defaultNames(this.settings, stream, 'read');
  }

  /**
   * Whether KurrentDB lets the user read the stream or view. That one check also admits the user to
   * all events of a view, and to persistent subscriptions (`LegacyStreamPermissionAssertion.cs`).
   */
  readsInSource(user: string, stream: string): boolean {
    const own = this.users.get(user) ?? new Set();
    return own.has(ADMINISTRATOR) || this.readersInSource(stream).some((name) => name === EVERYBODY || own.has(name));
  }
}
