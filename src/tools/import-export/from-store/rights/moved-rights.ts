/**
 * Carries the rights of the source's users through the last step of a move. It sees each stream and
 * subscription, then takes over the users, and reports what they lose. A source can have millions
 * of ACLs, so they lie in a temporary database.
 */
import type { GroupSource } from '../../../../domain/consumer-group.ts';
import { NO_LISTS } from '../../../../domain/removal/metadata-document.ts';
import type { StreamAcl } from '../../../../domain/removal/metadata-document.ts';
import { SYSTEM_PREFIX, WITHOUT_STORE_STATE } from '../../../../domain/removal/stream-metadata.ts';
import { ALL } from '../../../../wire/kurrent/group-target.ts';
import { RESULTS_PREFIX } from '../../../../jobs/projections/output.ts';
import { SYSTEM_NAMES } from '../../../../jobs/projections/sandbox/system-scripts.ts';
import { decodeObject } from '../../../../lib/text/raw-members.ts';
import { isAction } from '../../../../security/access-events.ts';
import { mayUseProjection } from '../../../../domain/access/decide.ts';
import { defaultNames, EVERYBODY, isView } from '../../../../domain/access/default-acl.ts';
import { LOST_ACCESS } from '../findings.ts';
import { scratchDatabase } from '../../../../lib/scratch.ts';
import { unlessHidden } from '../settle-streams.ts';
import type { TakeOverContext } from '../take-over/context.ts';
import { readSourceDefaults, usesPolicies } from '../take-over/default-acl.ts';
import { isAsImported } from '../take-over/leftovers.ts';
import type { ImportedProjection } from '../take-over/projections.ts';
import { ADMINS, takeOverUsers, USER_PREFIX } from '../take-over/users.ts';
import { AccessPlan } from './access-plan.ts';
import type { PlannedGroup, Readers, StreamRights } from './access-plan.ts';
import { Loss, namedUsers, reportLosses } from './loss-report.ts';
import type { StreamSet } from './loss-report.ts';
import { findLosses, readsHere, selectorOf } from './lost-access.ts';
import type { GuardedStreams } from './lost-access.ts';
import { grantProjections } from './projection-roles.ts';

const SYSTEM_OUTPUT: Readonly<Record<string, StreamSet>> = {
  $streams: { name: '$streams', isPrefix: false },
  $stream_by_category: { name: '$category-', isPrefix: true },
  $by_correlation_id: { name: '$bc-', isPrefix: true },
};

export class MovedRights implements StreamRights {
  readonly #context: TakeOverContext;
  /** False if no users arrive, so that there is nothing to compare. */
  readonly #hasUsers: boolean;
  readonly #plan = new AccessPlan();
  readonly #earlierProjections = new Set<string>();
  /** The consumer groups that must leave out the store's own state, with their planned sources. */
  readonly #narrowed = new Map<string, GroupSource>();
  readonly #database = scratchDatabase('CREATE TABLE acls (stream TEXT PRIMARY KEY, readers TEXT) WITHOUT ROWID');
  readonly #insert = this.#database.prepare('REPLACE INTO acls VALUES (?, ?)');
  readonly #select = this.#database.prepare('SELECT readers FROM acls WHERE stream = ?');

  constructor(context: TakeOverContext) {
    const [user] = context.streams(USER_PREFIX);
    this.#context = context;
    this.#hasUsers = context.takesOver && user !== undefined;
  }

  /** Must run before the last step writes. `aclNames` translates the names in ACLs. */
  async begin(aclNames: (name: string) => readonly string[]): Promise<void> {
    if (!this.#hasUsers) return;
    await readSourceDefaults(this.#context, aclNames, this.#plan);
    if (this.#context.tookOverAt === null) return;
    for (const { name } of await this.#context.client.serverProjections.list()) this.#earlierProjections.add(name);
  }

  metadataReaders(stream: string): readonly string[] | undefined {
    return this.#hasUsers ? defaultNames(this.#plan.settings, stream, 'metadataRead') : undefined;
  }

  addStream(stream: string, readers: Readers): void {
    if (this.#hasUsers && readers.here !== null) this.#insert.run(stream, JSON.stringify(readers));
  }

  /** Notes a persistent subscription, and returns the source for its consumer group. */
  addGroup(group: PlannedGroup): GroupSource {
    const isShared = group.stream === ALL && this.#plan.readersInSource(ALL).some((name) => name !== ADMINS);
    const source = isShared ? this.#withoutStoreState(group) : group.source;
    if (source !== group.source) this.#narrowed.set(group.name, source);
    if (source.kind === 'stream') this.#plan.readers.set(group.stream, this.#readersOf(source.streamId).there);
    // KurrentDB opens a category or type with its first link. A later ACL replaces this entry.
    else if (isView(group.stream) && group.stream !== ALL) this.#plan.readers.set(group.stream, [EVERYBODY]);
    this.#plan.groups.push({ ...group, source });
    return source;
  }

  /** Takes over the users and their rights. Returns how many users the source has. */
  async finish(projections: readonly ImportedProjection[]): Promise<number> {
    const context = this.#context;
    if (!this.#hasUsers) return takeOverUsers(context);
    const arrived = projections.filter(({ refusal }) => refusal === null);
    const system = await enabledSystemProjections(context);
    const names = [...arrived.map(({ name }) => name), ...system];
    const isEnforced = await loadAccess(context, this.#plan);
    await grantProjections(context, this.#plan, names, this.#earlierProjections);
    const count = await takeOverUsers(context, this.#plan);
    const output = [...arrived.flatMap(resultStreamsOf), ...system.flatMap((name) => SYSTEM_OUTPUT[name] ?? [])];
    // Both exceptions have their own findings.
    if (isEnforced && !(await usesPolicies(context))) {
      await this.#setAsideWiderGroups();
      this.#compare(names, output);
    }
    return count;
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }

  /** Only administrators may read the store's own state, so it would stop all other consumers. */
  #withoutStoreState({ name, source }: PlannedGroup): GroupSource {
    if (source.kind === 'stream') return source;
    const { filter } = source;
    if (filter === null) return { ...source, filter: { kind: 'stream-regex', pattern: WITHOUT_STORE_STATE } };
    // Without `includeSystem`, the ACL of a category would decide about this group.
    if (filter.kind === 'stream-prefix' && /^[^$]/u.test(filter.prefix)) return source;
    if (
      (filter.kind === 'stream-prefix' && filter.prefix.startsWith('$$')) ||
      selectorOf(source)({ name: '$$', isPrefix: true })
    ) {
      const cause =
        'its filter would also select system events, which stop every consumer that is not an administrator';
      this.#context.findings.needsAttention(
        LOST_ACCESS,
        `Persistent subscription "${name}" gets no events of metadata streams here, because ${cause}.`,
      );
    }
    return { ...source, includeSystem: false };
  }

  /**
   * Names the consumer groups that keep the wider source that an earlier take-over gave them. They
   * leave the plan, because the report's command cannot restore access to them.
   */
  async #setAsideWiderGroups(): Promise<void> {
    const { client, findings, dryRun, isInUse } = this.#context;
    for await (const group of client.groups.list()) {
      const { name, source } = group;
      const planned = this.#narrowed.get(name);
      if (planned?.kind !== 'all' || 'stream' in source || source.includeSystem !== true) continue;
      if (planned.includeSystem && source.filter !== undefined) continue;
      // The real run will replace a consumer group that nobody has used.
      if (dryRun && !isInUse && (await unlessHidden(isAsImported(this.#context, group), () => null)) === true) continue;
      this.#plan.groups = this.#plan.groups.filter((one) => one.name !== name);
      const advice =
        'No grant can fix this, so create the subscription again at its checkpoint, with a filter that leaves out the streams that begin with $.';
      findings.needsAttention(
        LOST_ACCESS,
        `Persistent subscription "${name}" still includes this store's system events, which may stop every consumer that is not an administrator. ${advice}`,
      );
    }
  }

  #compare(projections: readonly string[], output: readonly StreamSet[]): void {
    const { findings } = this.#context;
    const { here, users: names } = this.#plan;
    const users = here.users.filter(({ name }) => names.has(name)).map((user) => here.rightsWith(user));
    // KurrentDB lets every user read the streams that projections create. Here they get no ACL.
    const created = output
      .filter(({ name }) => this.#readersOf(name).here === null)
      .map((one) => ({ ...one, acl: null }));
    const aclOf = (stream: string): StreamAcl => ({ ...NO_LISTS, read: this.#readersOf(stream).here });
    reportLosses(findings, findLosses(this.#plan, users, this.#guardedStreams(created), aclOf));
    const ofOutput = users.map((rights) => {
      const loss = new Loss(rights.user, `${SYSTEM_PREFIX}*`);
      for (const streams of created.filter((one) => !readsHere(rights, one))) {
        loss.refusals.add(streams.isPrefix ? `new streams ${streams.name}…` : streams.name);
        loss.needs('read', streams);
      }
      return loss;
    });
    reportLosses(findings, ofOutput);
    const refused = users.filter((rights) =>
      projections.some((name) => !mayUseProjection(rights, 'projection-read', name)),
    );
    if (refused.length === 0) return;
    const advice = 'Grant projection-read with graveyar roles set --give-to.';
    findings.needsAttention(
      LOST_ACCESS,
      `${namedUsers(refused.map(({ user }) => user))} cannot read all imported projections. ${advice}`,
    );
  }

  *#guardedStreams(created: readonly GuardedStreams[]): Generator<GuardedStreams> {
    const all = this.#database.prepare('SELECT stream, readers FROM acls');
    for (const { stream, readers } of all.iterate()) {
      const { here } = JSON.parse(String(readers)) as Readers;
      yield { name: String(stream), isPrefix: false, acl: { ...NO_LISTS, read: here } };
    }
    yield* created;
  }

  #readersOf(stream: string): Readers {
    const row = this.#select.get(stream);
    return row === undefined ? { there: null, here: null } : (JSON.parse(String(row['readers'])) as Readers);
  }
}

/** Enters this store's users, roles and default ACL. Returns whether the store enforces them. */
async function loadAccess({ client: { access } }: TakeOverContext, { here }: AccessPlan): Promise<boolean> {
  const { users, authenticationOff } = await access.listing();
  for (const { name, roles, imported } of users) {
    here.fold({ kind: 'user', value: { name, roles, password: null, ...(imported === true && { imported }) } });
  }
  for (const { name, grants: given } of await access.roles()) {
    const grants = given.map(({ actions, streams }) => ({ actions: actions.filter(isAction), streams }));
    here.fold({ kind: 'role', value: { name, grants } });
  }
  const lists = (await access.defaultAcl()).filter((list) => list.access === 'read');
  const entries = Object.fromEntries(lists.map(({ streams, names }) => [streams, { ...NO_LISTS, read: names }]));
  here.fold({ kind: 'role-defaults', value: { entries, isComplete: true } });
  return authenticationOff !== true;
}

async function enabledSystemProjections({ source }: TakeOverContext): Promise<string[]> {
  const definitions = await Promise.all(SYSTEM_NAMES.map((name) => source.last(RESULTS_PREFIX + name)));
  return SYSTEM_NAMES.filter((_, at) => decodeObject(definitions[at]?.data)?.['enabled'] === true);
}

/** Returns the result streams that begin with `$`. The others follow the default ACL anyway. */
function resultStreamsOf({ resultStreams = [] }: ImportedProjection): StreamSet[] {
  return resultStreams
    .filter((pattern) => pattern.startsWith(SYSTEM_PREFIX))
    .map((pattern) => ({ name: pattern.split('{0}')[0] ?? '', isPrefix: pattern.includes('{0}') }));
}
