/**
 * What the reconciler needs to know about one kind of declared object. An adapter only translates.
 * Who owns an object, and whether it may be reset or deleted, is decided in `sync-object.ts`.
 */
import type { z } from 'zod';
import type { CallOptions } from '../../../src/client/client-options.ts';
import type { GraveyarClient } from '../../../src/client/graveyar-client.ts';
import type { AccessRule } from '../../api/users/grants.ts';
import type { ObjectSpec, ObjectStatus } from '../../api/users/object-specs.ts';
import type { Secret } from '../../observe/kinds.ts';
import type { SyncResult } from '../user-status.ts';

/** An object's name in the store, and the client through which to reach the object. */
export interface Target {
  readonly client: GraveyarClient;
  readonly name: string;
  /** Returns the options of each call, and throws if the operator may no longer act. */
  readonly call: () => CallOptions;
}

/** What the store shows of the work of a projection or a webhook. */
export interface Work {
  /** Whether no event waits. */
  readonly isIdle: boolean;
  /** How far the object has got, or -1. It also advances over events that are not selected. */
  readonly position: number;
  /** The events that a script has handled since its last reset. */
  readonly handled: number;
  /** Whether a webhook's receiver has accepted an event since the last save. */
  readonly hasAccepted?: boolean | undefined;
  /** Whether the search for events has ended at one that is not accepted yet. */
  readonly isAtEvent?: boolean;
}

/** An object as the store has it. */
export interface StoredObject<Spec = ObjectSpec> {
  /** The part of the definition on which the progress depends, such as the source or the script. */
  readonly basis: unknown;
  /** The user with whose rights the object runs, or null if it needs no rights. */
  readonly owner: string | null;
  /** A value that changes with the settings that the store does not show. */
  readonly version?: string | undefined;
  readonly progress: Pick<ObjectStatus, 'state' | 'lag' | 'parked'>;
  /** Why the object does not work, or null if it works. */
  readonly problem: Pick<SyncResult, 'reason' | 'message' | 'stalls'> | null;
  /** It is set if the server runs a script or calls a receiver for the object. */
  readonly work?: Work | undefined;
  /** Why the object may not do what its author expects, although it works. */
  readonly warnings?: readonly string[];
  hasBasisOf(spec: Spec): boolean;
  /** Compares the rest of the definition, as far as the store shows it. */
  hasSettingsOf(spec: Spec): boolean;
}

/** What saving an object does. */
export type Change = 'create' | 'update' | 'reset';

/** Methods reject with the errors of the SDK. */
export interface Adapter<Spec extends ObjectSpec = ObjectSpec> {
  readonly resource: { readonly kind: string; readonly spec: z.ZodType<Spec> };
  /** Names the kind in messages. */
  readonly noun: string;
  /** No GraveyarUser can have the right to save the object, so only `spec.access` decides. */
  readonly needsAdministrator?: true;
  /** Names what the rules of the namespace would have to allow, or returns null. */
  missingRight(spec: Spec, name: string, rules: readonly AccessRule[]): string | null;
  /** Says what a change of the basis loses, or returns null if it needs no reset. */
  lossOf(spec: Spec): string | null;
  secretName?(spec: Spec): string | undefined;
  find(target: Target): Promise<StoredObject<Spec> | null>;
  /** A reset to a definition that the store refuses must leave the object as it is. */
  save(target: Target, spec: Spec, change: Change, secret: Secret | null): Promise<void>;
  remove(target: Target): Promise<unknown>;
}
