/**
 * The configuration of a cluster, as it is stored with the state: the Raft role, name and addresses
 * of each member.
 *
 * Format: JSON with a version, because it is small and rare, and people read it when something goes
 * wrong. Decoding is strict.
 *
 * It is one value, because roles, members and the cluster id change together.
 */
import * as z from 'zod';
import { StoreError } from '../../domain/errors.ts';
import type { MemberInfo } from '../../storage/ports/cluster-admin.ts';
import type { ConfState } from '../../raft/messages.ts';
import { EMPTY_CONF_STATE } from '../../raft/messages.ts';
import { corruption } from '../../storage/record/corruption.ts';
import type { LogFields } from '../../runtime/telemetry/logger.ts';
import type { ClusterKeys, ClusterSecrets, Invitation } from './cluster-secrets.ts';
import { INVITATIONS_SCHEMA, KEYS_SCHEMA, NO_SECRETS, SECRETS_SCHEMA } from './cluster-secrets.ts';
import { errorMessage } from '../../lib/error-message.ts';

export interface Configuration {
  /** Null: this process belongs to no cluster yet. */
  readonly clusterId: string | null;
  /** See StoreIdentity. Null together with `clusterId`. */
  readonly lineage: string | null;
  readonly secrets: ClusterSecrets;
  readonly confState: ConfState;
  /** The members in `confState` whose description is known, sorted by id. */
  readonly members: readonly MemberInfo[];
}

/** The configuration of a process that belongs to no cluster. */
export const NO_CONFIGURATION: Configuration = {
  clusterId: null,
  lineage: null,
  secrets: NO_SECRETS,
  confState: EMPTY_CONF_STATE,
  members: [],
};

/** The data of a snapshot's message, besides index, term and conf state. */
export interface SnapshotFacts {
  readonly clusterId: string;
  readonly lineage: string;
  readonly secrets: ClusterSecrets;
  readonly members: readonly MemberInfo[];
  /** Number of events as of the snapshot's index. */
  readonly nextPosition: number;
}

const VERSION = 1;
const ID = z.int().positive();
const IDS = z.array(ID);
const ADDRESS = z.string().max(1024);
const MEMBER = z.strictObject({
  id: ID,
  name: z.string().min(1).max(63),
  peerAddress: ADDRESS,
  clientAddress: ADDRESS,
});
const MEMBERS = z.array(MEMBER).max(1000);
/** Omitted while it is the cluster's id, so that versions without lineages can read the rest. */
const LINEAGE = z.string().min(1).max(256).optional();
/** Omitted by versions without keys. */
const SECRETS = SECRETS_SCHEMA.optional();
const CONF_STATE = z.strictObject({
  voters: IDS,
  learners: IDS,
  votersOutgoing: IDS,
  learnersNext: IDS,
  autoLeave: z.boolean(),
});
/** Versions without invitations write the members alone. */
const CONTEXT = z.union([
  MEMBERS,
  z.strictObject({ members: MEMBERS, invitations: INVITATIONS_SCHEMA.optional(), keys: KEYS_SCHEMA.optional() }),
]);
const CONFIGURATION = z.strictObject({
  version: z.literal(VERSION),
  clusterId: z.string().min(1),
  lineage: LINEAGE,
  secrets: SECRETS,
  confState: CONF_STATE,
  members: MEMBERS,
});
const FACTS = z.strictObject({
  version: z.literal(VERSION),
  clusterId: z.string().min(1),
  lineage: LINEAGE,
  secrets: SECRETS,
  members: MEMBERS,
  nextPosition: z.int().nonnegative(),
});

/** Encodes a configuration for the state. It must have a cluster id. */
export function encodeConfiguration({ clusterId, lineage, secrets, confState, members }: Configuration): Uint8Array {
  return encode({ version: VERSION, clusterId, ...unlessDefault(clusterId, lineage), secrets, confState, members });
}

/** Throws STORAGE_CORRUPT. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const {
    clusterId,
    lineage = clusterId,
    secrets = NO_SECRETS,
    confState,
    members,
  } = decode(CONFIGURATION, bytes, 'configuration');
  return { clusterId, lineage, secrets, confState, members };
}

/** The data of a snapshot's message. */
export function encodeSnapshotFacts({ clusterId, lineage, secrets, members, nextPosition }: SnapshotFacts): Uint8Array {
  return encode({ version: VERSION, clusterId, ...unlessDefault(clusterId, lineage), secrets, members, nextPosition });
}

/** Throws STORAGE_CORRUPT. */
export function decodeSnapshotFacts(bytes: Uint8Array): SnapshotFacts {
  const facts = decode(FACTS, bytes, 'description of a snapshot');
  const { clusterId, lineage = clusterId, secrets = NO_SECRETS, members, nextPosition } = facts;
  return { clusterId, lineage, secrets, members, nextPosition };
}

function unlessDefault(clusterId: string | null, lineage: string | null): { readonly lineage?: string } {
  return lineage === null || lineage === clusterId ? {} : { lineage };
}

/** What a configuration change contains besides its steps. */
export interface ChangeContext {
  /** Members that it adds, or whose description it updates. */
  readonly members: readonly MemberInfo[];
  /** The new list of all invitations. Null: unchanged. */
  readonly invitations: readonly Invitation[] | null;
  /** The new keys. Absent: unchanged. */
  readonly keys?: ClusterKeys | undefined;
}

const NO_CHANGE: ChangeContext = { members: [], invitations: null };

/** The context of a configuration change. */
export function encodeContext({ members, invitations, keys }: ChangeContext): Uint8Array {
  if (invitations === null && keys === undefined) return encode(members);
  return encode({ members, ...(invitations === null ? {} : { invitations }), keys });
}

/**
 * Decodes the context of a configuration change. Invalid bytes count as an empty context, on every
 * replica alike.
 */
export function decodeContext(bytes: Uint8Array): ChangeContext {
  if (bytes.length === 0) return NO_CHANGE;
  try {
    const context = decode(CONTEXT, bytes, 'context');
    if (!('members' in context)) return { members: context, invitations: null };
    const { members, invitations = null, keys } = context;
    return { members, invitations, ...(keys === undefined ? {} : { keys }) };
  } catch {
    return NO_CHANGE;
  }
}

/** The ids of all members, whatever their role. */
export function memberIds(confState: ConfState): ReadonlySet<number> {
  const { voters, learners, votersOutgoing, learnersNext } = confState;
  return new Set([...voters, ...learners, ...votersOutgoing, ...learnersNext]);
}

/** The configuration after a change that led to `confState` and had this context. */
export function changeConfiguration(
  before: Configuration,
  confState: ConfState,
  context: ChangeContext,
): Configuration {
  const byId = new Map([...before.members, ...context.members].map((member) => [member.id, member]));
  const ids = [...memberIds(confState)].sort((a, b) => a - b);
  const invitations = context.invitations ?? before.secrets.invitations;
  const { key, otherKey, keyStep } = context.keys ?? before.secrets;
  return {
    ...before,
    secrets: { key, otherKey, keyStep, invitations },
    confState,
    members: ids.flatMap((id) => byId.get(id) ?? []),
  };
}

function encode(value: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}

function decode<T>(schema: z.ZodType<T>, bytes: Uint8Array, what: string): T {
  try {
    return schema.parse(JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes)));
  } catch (error) {
    throw corruption(what, errorMessage(error));
  }
}

/** The fields that describe a configuration in a log line. */
export function configurationFields({ confState, members }: Configuration): LogFields {
  return {
    voters: confState.voters,
    learners: confState.learners,
    outgoing: confState.votersOutgoing,
    members: members.map(({ id, name }) => `${name}=${id}`),
  };
}

/** Returns the configuration. Throws MEMBER_NOT_FOUND if the member is not in it. */
export function configurationWith(configuration: Configuration, memberId: number): Configuration {
  if (memberIds(configuration.confState).has(memberId)) return configuration;
  throw new StoreError('MEMBER_NOT_FOUND', `the cluster has no member ${memberId}`, { memberId: String(memberId) });
}
