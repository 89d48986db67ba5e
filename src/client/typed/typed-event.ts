/**
 * The types of an application's events: as it declares, appends and reads them. Only types.
 */
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import type { JsonInput } from '../new-event.ts';

/** What an application declares for each of its events, with `interface` or `type`. */
export interface DomainEvent {
  readonly type: string;
  readonly data?: unknown;
  readonly metadata?: unknown;
}

type NoJson =
  | bigint
  | symbol
  | Date
  | RegExp
  | { readonly [Symbol.toStringTag]: string }
  | ((...all: never) => unknown);

type Json<T> = T extends string | number | boolean | null | undefined
  ? T
  : T extends NoJson | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
    ? never
    : T extends readonly (infer Item)[]
      ? readonly Json<Item>[]
      : T extends object
        ? { [K in keyof T]: Json<T[K]> }
        : T;

/** The constraint on a union of events: JSON can hold them unchanged, at any depth. */
export type JsonEvent<E> = DomainEvent & { [K in keyof E]: Json<E[K]> };

/** An event to append. See `NewEvent` for the further members. */
export type NewTypedEvent<E extends DomainEvent> = E & {
  readonly id?: string | null;
  readonly metadata?: JsonInput;
  readonly tags?: readonly string[];
};

/** What the store knows about an event, besides its content. */
interface Envelope {
  readonly id: string;
  readonly streamId: string;
  /** Its place in its stream, from 0. */
  readonly revision: number;
  /** Its place in the whole store, from 0. */
  readonly position: number;
  /** When it was appended, by the leader's clock. */
  readonly created: Date;
  readonly tags: readonly string[];
  /** Only an event that has lost some fields has this. */
  readonly erasedFields?: ErasedFields;
}

/** An event that was read and has its content. */
export type IntactEvent<E extends DomainEvent> = E & Envelope & { readonly data: unknown; readonly metadata: unknown };

/** An event whose content was erased. It has a type of its own, so no handler expects its data. */
export interface ErasedEvent extends Envelope {
  readonly type: '$erased';
  /** The type with which it was stored, or its current name. */
  readonly erasedType: string;
  readonly data: undefined;
  readonly metadata: undefined;
}

/** An event that was read: a plain object that narrows on `type`. */
export type TypedEvent<E extends DomainEvent> = IntactEvent<E> | ErasedEvent;

/** The part of Standard Schema, version 1, that the SDK uses. zod and valibot implement it. */
export interface Schema<Output = unknown> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input?: unknown; readonly output: Output } | undefined;
  };
}

type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One reason why a schema refuses a value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The union of events that schemas describe: `EventsOf<typeof schemas>`. */
export type EventsOf<Schemas extends Readonly<Record<keyof Schemas, Schema>>> = {
  [Type in keyof Schemas & string]: {
    readonly type: Type;
    readonly data: NonNullable<Schemas[Type]['~standard']['types']>['output'];
  };
}[keyof Schemas & string];

/** Like {@link EventsOf}, with the data that the schemas accept: what is appended. */
export type InputsOf<Schemas extends Readonly<Record<keyof Schemas, Schema>>> = {
  [Type in keyof Schemas & string]: { readonly type: Type } & WithData<
    NonNullable<Schemas[Type]['~standard']['types']>['input']
  >;
}[keyof Schemas & string];

type WithData<Data> = undefined extends Data ? { readonly data?: Data } : { readonly data: Data };

/** The other names under which the events of one type are stored. */
export interface FormerNames {
  readonly types?: readonly string[];
  /** The former paths in the data, by the current path: `{ 'contact.address': 'email' }`. */
  readonly fields?: Readonly<Record<string, string | readonly string[]>>;
}

/** Options of `GraveyarClient.typed`. `Old` are events that only earlier versions appended. */
export interface TypedOptions<E extends DomainEvent, Old extends DomainEvent = never> {
  /**
   * Synchronous schemas for the data of some or all types. An append stores the schema's output,
   * if that is JSON and the schema returns it unchanged, and otherwise the data as given. A read
   * returns the schema's output.
   */
  readonly schemas?: { readonly [Each in E as Each['type']]?: Schema<Each['data']> };
  /**
   * Renamed types and fields, by the current type. Reads return the current names, and the view's
   * queries, filters and erasures cover the former ones too.
   */
  readonly formerly?: Readonly<Partial<Record<E['type'], FormerNames>>>;
  /**
   * What an erased field of the data reads as, in place of `null`: by the type, and then by the
   * path that the erasure has named. It applies before the upcast and the schema.
   */
  readonly erasedAs?: Readonly<Record<string, Readonly<Record<string, JsonInput | undefined>>>>;
  /**
   * Converts a stored event to its current form, and returns other events unchanged. Runs for every
   * event that is read and not erased, before `formerly` and the schema. A view with an upcast
   * needs `formerly` for queries on types or fields.
   */
  readonly upcast?: (event: (E | Old) & { readonly metadata: unknown }) => E;
}
