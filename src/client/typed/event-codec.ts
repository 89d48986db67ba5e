/**
 * Converts between an application's events and stored ones: JSON, schemas, former names and the
 * upcast. Makes no calls.
 *
 * Invariant: a decoded event shares no memory with the message that contained it.
 */
import { isUint8Array } from 'node:util/types';
import type { Query } from '../../domain/query/query.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { checkFunction, checkKeys, checkObject, checkText, invalid } from '../arguments.ts';
import type { NewEvent } from '../new-event.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import { checkErasedAs, substitute } from './erased-as.ts';
import { checkJson } from './exact-value.ts';
import { FormerNameTable } from './former-names.ts';
import { isObject } from './json-members.ts';
import { StoredData } from './stored-data.ts';
import { StoredQueries } from './stored-queries.ts';
import type { DomainEvent, NewTypedEvent, Schema, SchemaIssue, TypedEvent, TypedOptions } from './typed-event.ts';
import { UnreadableEventError } from './unreadable-event.ts';

const JSON_TYPE = 'application/json';

/** The codec of one union of events. */
export class EventCodec<E extends DomainEvent> {
  readonly names: FormerNameTable;
  readonly queries: StoredQueries;
  readonly #schemas = new Map<string, Schema>();
  readonly #stored = new StoredData();
  readonly #erasedAs: ReturnType<typeof checkErasedAs>;
  readonly #upcast: ((event: DomainEvent) => DomainEvent) | undefined;

  /** Throws InvalidArgumentError. */
  constructor(options: TypedOptions<E>) {
    checkKeys(options, ['schemas', 'formerly', 'upcast', 'erasedAs'], 'options');
    const { schemas = {}, formerly, upcast, erasedAs = {} } = options;
    if (upcast !== undefined) checkFunction(upcast, 'options.upcast');
    this.#upcast = upcast as ((event: DomainEvent) => DomainEvent) | undefined;
    checkObject(schemas, 'options.schemas');
    for (const [type, schema] of Object.entries<Partial<Schema> | undefined>(schemas)) {
      if (typeof schema?.['~standard']?.validate !== 'function') {
        throw invalid(`options.schemas.${type}`, 'is not a schema', 'a Standard Schema, such as one of zod or valibot');
      }
      this.#schemas.set(type, schema as Schema);
    }
    this.names = new FormerNameTable(formerly ?? {}, [...this.#schemas.keys()]);
    this.queries = new StoredQueries(this.names, upcast !== undefined && formerly === undefined);
    this.#erasedAs = checkErasedAs(erasedAs, this.names);
  }

  /**
   * Validates and encodes an event for an append with this condition. Throws an
   * InvalidArgumentError whose path begins with `field`.
   */
  encode(event: NewTypedEvent<DomainEvent>, field: string, condition?: Query): NewEvent {
    checkObject(event, field);
    const { type, data: input, metadata, id = null, tags = [] } = event;
    if (checkText(type, `${field}.type`) === '$erased') {
      throw invalid(`${field}.type`, 'is "$erased", which stands for erased events', 'any other type');
    }
    if (input !== undefined) checkJson(input, `${field}.data`);
    if (metadata !== undefined) checkJson(metadata, `${field}.metadata`);
    const validate = (value: unknown): unknown => this.#validated(type, value, `${field}.data`);
    const data = this.#schemas.has(type)
      ? this.#stored.of({ type, input, validate }, `${field}.data`, condition)
      : input;
    return {
      id,
      type,
      tags,
      ...(data === undefined ? {} : { data: Buffer.from(JSON.stringify(data)), contentType: JSON_TYPE }),
      ...(metadata === undefined ? {} : { metadata }),
    };
  }

  /** Throws {@link UnreadableEventError}. */
  decode(recorded: RecordedEvent): TypedEvent<E> {
    const { id, type, streamId, revision, position, created, tags, erasedFields } = recorded;
    const envelope = { id, streamId, revision, position, created, tags };
    if (recorded.erased)
      return {
        type: '$erased',
        erasedType: this.names.namesOf(type)[0],
        data: undefined,
        metadata: undefined,
        ...envelope,
      };
    try {
      const stored = { type, data: dataOf(recorded), metadata: jsonOrBytes(recorded.metadata) };
      if (erasedFields === undefined) return { ...this.#current(stored), ...envelope };
      substitute(stored.data, erasedFields.data, this.#erasedAs.get(type) ?? new Map());
      const data = erasedFields.data.map((key) => this.names.currentKey(type, key));
      return { ...this.#current(stored), ...envelope, erasedFields: { ...erasedFields, data } };
    } catch (error) {
      const lost = erasedFields?.data.join(', ');
      const advice = lost
        ? `; the event has erased fields, so declare replacement values for them in the option erasedAs: ${lost}`
        : '';
      throw new UnreadableEventError(recorded, `cannot be read: ${errorMessage(error)}${advice}`, { cause: error });
    }
  }

  /** Returns the content of an encoded event, as a read will return it. */
  readBack({ type, data, metadata }: NewEvent): E {
    const copy: unknown = metadata === undefined ? undefined : JSON.parse(JSON.stringify(metadata));
    return this.#current({ type, data: isUint8Array(data) ? jsonOrBytes(data) : undefined, metadata: copy });
  }

  /** Gives an event the data that its schema returns for its encoded form. Changes `event`. */
  outputOf(event: DomainEvent, { data }: NewEvent): E {
    if (!this.#schemas.has(event.type)) return event as E;
    const stored = isUint8Array(data) ? jsonOrBytes(data) : undefined;
    return Object.assign(event, { data: this.#validated(event.type, stored, 'data') }) as E;
  }

  #current(stored: DomainEvent): E {
    const upcast: unknown = this.#upcast === undefined ? stored : this.#upcast(stored);
    if (!isObject(upcast) || typeof upcast['type'] !== 'string' || ['', '$erased'].includes(upcast['type'])) {
      const what = Array.isArray(upcast) ? 'a list' : 'no event with a type';
      throw invalid('options.upcast', `has returned ${what}`, 'one event, and not a promise');
    }
    const { type, data, metadata = stored.metadata } = this.names.rename(upcast as unknown as DomainEvent);
    return { type, data: this.#validated(type, data, 'data'), metadata } as E;
  }

  #validated(type: string, data: unknown, field: string): unknown {
    const result = this.#schemas.get(type)?.['~standard'].validate(data);
    if (result === undefined) return data;
    if ('then' in result) {
      // When a transform throws, zod tries again asynchronously. Its error is known only later.
      const problem = `has thrown on ${field} in a transform or a refinement, or validates asynchronously`;
      const error = invalid(
        `options.schemas.${type}`,
        problem,
        'a synchronous schema that reports issues instead of throwing',
      );
      result.catch((cause: unknown) => Object.assign(error, { cause }));
      throw error;
    }
    if (result.issues === undefined) return result.value;
    const [{ message, path = [] } = { message: 'is invalid' }] = result.issues;
    throw invalid(field + path.map(stepText).join(''), message, `what the schema of "${type}" accepts`, result.issues);
  }
}

function stepText(step: NonNullable<SchemaIssue['path']>[number]): string {
  const key = typeof step === 'object' ? step.key : step;
  return typeof key === 'number' ? `[${key}]` : `.${String(key)}`;
}

/** Data of other writers need not be JSON, and must not end a read of the whole store. */
export function dataOf(event: RecordedEvent): unknown {
  if (event.contentType === JSON_TYPE) return event.json();
  return event.contentType === 'text/plain' ? event.text() : jsonOrBytes(event.data);
}

const textDecoder = new TextDecoder('utf-8', { fatal: true });

function jsonOrBytes(bytes: Uint8Array): unknown {
  if (bytes.length === 0) return undefined;
  try {
    return JSON.parse(textDecoder.decode(bytes));
  } catch {
    return new Uint8Array(bytes);
  }
}
