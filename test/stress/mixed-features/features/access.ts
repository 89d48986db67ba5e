/**
 * ACLs, and the law that no read gives a user a marker of a stream that the user may not read. The
 * user `staff` has grants for all streams, and `guest` has none.
 */
import type { GraveyarClient, RecordedEvent, StreamAcl } from '../../../../src/client/index.ts';
import type { Feature } from '../feature.ts';
import { TOKEN_MILLIS } from '../servers.ts';
import { markersIn, STREAMS, textOf, unless } from '../world.ts';
import type { World } from '../world.ts';
import { changeMetadata, metadataOf } from './removals.ts';

export type User = 'staff' | 'guest';

/** What the features that deliver events need to know of the ACLs. */
export interface Access extends Feature {
  readonly users: Readonly<Record<User, GraveyarClient>>;
  /** For each stream that `staff` may not read, the position from which that holds. */
  readonly closedAt: Map<string, number>;
  /** The streams that `staff` has not always been allowed to read. */
  readonly everClosed: Set<string>;
}

const REFUSALS = ['PERMISSION_DENIED', 'STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

export function admits(acl: StreamAcl | undefined, user: User): boolean {
  return acl?.read?.includes(user) ?? user === 'staff';
}

export async function access(world: World): Promise<Access> {
  const { admin, servers } = world;
  const actions = ['read', 'group-admin', 'group-consume', 'group-push'] as const;
  await admin.access.setRole('workers', [{ actions, streams: '*' }]);
  const signUp = async (name: User, roles: string[]): Promise<GraveyarClient> => {
    await admin.access.setUser(name, { roles });
    return servers.client({ token: (await admin.access.createToken(name, { validMillis: TOKEN_MILLIS })).secret });
  };
  const users = { staff: await signUp('staff', ['workers']), guest: await signUp('guest', []) };
  const [closedAt, everClosed] = [new Map<string, number>(), new Set<string>()];

  async function checkReads(user: User): Promise<void> {
    const client = users[user];
    const streams = STREAMS.flatMap((stream) => [stream, `snapshot:list:${stream}`]);
    const reads = [
      client.readAll(),
      client.readAll({ filter: { kind: 'search', text: 'MARK' } }),
      ...streams.map((stream) => client.readStream(stream)),
    ];
    const events = await Promise.all(reads.map((read) => unless(REFUSALS, read.toArray())));
    const marked = events
      .flat()
      .filter((event): event is RecordedEvent => markersIn(event ? textOf(event) : '').length > 0);
    for (const stream of new Set(marked.map(({ streamId }) => streamId))) {
      const source = stream.replace('snapshot:list:', '');
      const metadata = await metadataOf(world, source);
      if (metadata === undefined || admits(metadata.acl, user)) continue;
      world.violate('forbidden is unseen', source === stream ? 'read' : 'snapshot', `${user} reads ${stream}`);
    }
  }

  async function check(): Promise<void> {
    await checkReads('staff');
    await checkReads('guest');
  }

  return {
    users,
    closedAt,
    everClosed,
    operations: {
      'change an ACL': {
        weight: 5,
        on: STREAMS,
        async run(random, stream) {
          const read = random.pick([undefined, undefined, ['guest'], ['guest', 'staff'], ['staff']]);
          const acl = read === undefined ? undefined : { read };
          if (admits(acl, 'staff')) closedAt.delete(stream);
          else everClosed.add(stream);
          const done = await changeMetadata(world, stream, { acl: acl ?? {} });
          if (!admits(acl, 'staff') && !closedAt.has(stream)) closedAt.set(stream, await world.end());
          await check();
          return done;
        },
      },
    },

    async restored() {
      const end = await world.end();
      for (const stream of STREAMS) {
        const metadata = await metadataOf(world, stream);
        if (metadata === undefined) continue;
        if (!admits(metadata.acl, 'staff')) closedAt.set(stream, end);
        else if (closedAt.has(stream)) world.violate('forbidden is unseen', 'restore', `${stream} is open again`);
      }
    },

    check,
  };
}
