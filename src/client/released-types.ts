/**
 * The option types under their public names. Calls accept more, such as PEM text and short queries.
 *
 * Invariant: a field of a released type is never widened, because programs read such fields too.
 */
import type { Filter } from '../domain/query/filter.ts';
import type { Query } from '../domain/query/query.ts';
import type { StoreIdentity } from '../domain/store-identity.ts';
import type { TransactionOptions as TransactionInput } from './append/transaction.ts';
import type * as Input from './client-options.ts';
import type { NewGroup as GroupInput } from './consumer-groups/group-messages.ts';
import type { ReadModelOptions as ReadModelInput } from './read-models/definition.ts';
import type { ReadAllOptions as ReadAllInput } from './read/read-requests.ts';
import type { Search as SearchInput } from './read/search.ts';
import type { SubscriptionTarget as TargetInput } from './read/subscription-requests.ts';
import type { SubscribeOptions as SubscribeInput } from './read/subscription.ts';
import type { DomainEvent } from './typed/typed-event.ts';

/** Gives the fields with these keys another type, in each member of a union that has them. */
type With<T, Keys, Value> = { [Key in keyof T]: Key extends Keys ? Extract<Value, T[Key]> : T[Key] };

/** Certificates in PEM. */
export type ClientTls = With<With<Input.ClientTls, 'ca' | 'cert' | 'key', Uint8Array>, 'serverName', string>;
/** PEM files, which the client reads again while it is open. */
export type ClientTlsFiles = With<Input.ClientTlsFiles, string, string>;
export type ClientOptions = With<Input.ClientOptions, 'tls', ClientTls | ClientTlsFiles>;
export type ConnectionDirectory = With<Input.ConnectionDirectory, 'tls', ClientTls | ClientTlsFiles>;
/** A filter for reads and subscriptions. An event must meet all of its conditions. */
export type Search = With<SearchInput, 'query', Query | undefined>;
export type ReadFilter = Filter | Search;
export type ReadAllOptions = With<ReadAllInput, 'filter', ReadFilter>;
export type SubscriptionTarget = With<
  With<TargetInput, 'filter', ReadFilter>,
  'after',
  number | 'end' | null | undefined
>;
export type SubscribeOptions = With<SubscribeInput, 'store', StoreIdentity | null | undefined>;
export type NewGroup = With<GroupInput, 'filter', Filter>;

export interface TransactionOptions extends TransactionInput {
  readonly condition?: With<NonNullable<TransactionInput['condition']>, 'query', Query>;
}

export interface ReadModelOptions<E extends DomainEvent, Tx> extends ReadModelInput<E, Tx> {
  readonly filter?: Filter;
}
