/**
 * Applies a recorded set-up of users and ACLs, and finds out who may do what. Each user changes
 * only its own twin of a stream, so that no decision depends on what another user did.
 */
import { status } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { PersistentSubscriptionsService as Groups } from '../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type { ReadResp } from '../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { StreamsService as Streams } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { UsersService as Users } from '../../../../src/wire/gen/bigint/kurrent/v1/users.ts';
import { source, streamOf, target } from '../../../support/kurrent/json-client.ts';
import type { JsonClient } from '../../../support/kurrent/json-client.ts';
import { GROUP_SETTINGS } from './programs/group-steps.ts';

type Step =
  | readonly [verb: 'append', stream: string, type: string]
  | readonly [verb: 'metadata', stream: string, document: { readonly $acl?: { $r?: unknown; $mr?: unknown } }]
  | readonly [verb: 'delete', stream: string]
  | readonly [verb: 'settings', document: object, type?: string];

/** For an allowed read of `$all`, `$ce-` or `$et-`, it lists the streams whose events came. */
export type Decision = boolean | readonly string[];

export interface SetUp {
  readonly name: string;
  /** A set-up of the kind `team` is written as a team would write it. */
  readonly kind: 'team' | 'corner' | 'generated';
  /** The groups of each user. */
  readonly users: Readonly<Record<string, readonly string[]>>;
  /** What the administrator does, in order. */
  readonly steps: readonly Step[];
  /** The decisions of EventStoreDB, by user and by a question such as `read orders-1`. */
  readonly record: Readonly<Record<string, Readonly<Record<string, Decision>>>>;
}

export const USER_PASSWORD = 'another-long-password';

const twinOf = (stream: string, user: string): string => `${stream}.${user}`;
const streamsOf = ({ steps }: SetUp): string[] => [
  ...new Set(steps.flatMap((step) => (step[0] === 'append' ? step[1] : []))),
];

/** Rejects if the server refuses a step. */
export async function applySetUp(admin: JsonClient, setUp: SetUp): Promise<void> {
  const { users, steps } = setUp;
  for (const [name, groups] of Object.entries(users)) {
    await admin.all(Users.create, { account: { name, password: USER_PASSWORD, groups } });
  }
  // Our users begin without rights. In EventStoreDB, empty settings are the same as none.
  if (!steps.some(([verb]) => verb === 'settings')) await admin.append('$settings', '$settings');
  for (const [verb, subject, value] of steps) {
    if (verb === 'settings') {
      await admin.append('$settings', value ?? '$settings', subject);
      continue;
    }
    const twins = subject.startsWith('$') ? [] : Object.keys(users).map((user) => twinOf(subject, user));
    for (const stream of [subject, ...twins]) {
      if (verb === 'append') await admin.append(stream, value);
      else if (verb === 'metadata') await admin.append(`$$${stream}`, '$metadata', value);
      else await admin.one(Streams.delete, { ...target(stream), any: {} });
    }
  }
  for (const stream of streamsOf(setUp)) {
    await admin.one(Groups.create, { ...source(stream), groupName: 'workers', settings: GROUP_SETTINGS });
  }
}

/** Returns the function that tries something as this user. Only a denial counts as `false`. */
export function questioner(
  setUp: SetUp,
  admin: JsonClient,
  user: string,
  client: JsonClient,
): (verb: string, stream: string) => Promise<Decision> {
  // Metadata and settings are written again as they are, so that a question changes no right.
  const settings = setUp.steps.findLast(([verb]) => verb === 'settings')?.[1];

  async function attempt(verb: string, stream: string): Promise<Decision> {
    const twin = twinOf(stream, user);
    switch (verb) {
      case 'read': {
        const found = (await client.read(stream)).map(streamOf);
        return stream.startsWith('$') ? streamsOf(setUp).filter((name) => found.includes(name)) : found.length > 0;
      }
      case 'subscribe':
        return receivesEvent(client, stream);
      case 'read-metadata':
        await client.read(`$$${stream}`);
        return true;
      case 'append':
        await (stream === '$settings' ? client.append(stream, stream, settings) : client.append(twin, 'Tried'));
        return true;
      case 'write-metadata':
        await client.append(`$$${twin}`, '$metadata', (await admin.read(`$$${twin}`)).at(-1)?.data.toString());
        return true;
      case 'delete':
        await client.one(Streams.delete, { ...target(twin), any: {} });
        return true;
      default:
        throw new Error(`the question "${verb}" is unknown`);
    }
  }

  return (verb, stream) =>
    attempt(verb, stream).catch((cause: unknown) => {
      if ((cause as ServiceError).code === status.PERMISSION_DENIED) return false;
      throw new Error(`${user} got no decision on "${verb} ${stream}"`, { cause });
    });
}

async function receivesEvent(client: JsonClient, stream: string): Promise<boolean> {
  const call = client.open(Groups.read, { options: { ...target(stream), groupName: 'workers', bufferSize: 10 } });
  try {
    for await (const { content } of call as AsyncIterable<ReadResp>) if (content?.$case === 'event') return true;
    return false;
  } finally {
    call.on('error', () => undefined).cancel();
  }
}
