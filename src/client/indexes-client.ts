/**
 * Manages the indexes. Reads and searches use them by themselves.
 */
import type { IndexList } from '../domain/query/index-definition.ts';
import { IndexesService as SERVICE } from '../wire/gen/graveyar/v1/indexes.ts';
import type { CreateIndexRequest } from '../wire/gen/graveyar/v1/indexes.ts';
import { indexStatusOf } from '../wire/index-status.ts';
import { checkBoolean, checkKeys, checkList, checkText, invalid } from './arguments.ts';
import type { CallOptions } from './client-options.ts';
import type { RpcCaller } from './connection/caller.ts';
import { oneOrMore } from './read/request-fields.ts';

/** The field that an index covers. Set either `data` or `metadata`. */
export interface IndexedField {
  /** A path in the JSON data, as the key in a search: `customer.id`. */
  readonly data?: string | undefined;
  /** A path in the JSON metadata. */
  readonly metadata?: string | undefined;
  /** Limits the index to searches that name only these types. By default, it has all types. */
  readonly types?: readonly string[] | undefined;
}

/** Like {@link IndexedField}. A list names several paths, such as those of a renamed field. */
type IndexedFields = Omit<IndexedField, 'data' | 'metadata'> &
  Readonly<Partial<Record<'data' | 'metadata', string | readonly string[] | undefined>>>;

/** Every call is safe to repeat. No call waits for a build. */
export class IndexesClient {
  readonly #caller: RpcCaller;

  constructor(caller: RpcCaller) {
    this.#caller = caller;
  }

  /** Returns the indexes with their size and progress, as one member has them. */
  async list(options: CallOptions = {}): Promise<IndexList> {
    const list = await this.#caller.call(SERVICE.listIndexes, {}, options);
    return { ...list, indexes: list.indexes.map(indexStatusOf) };
  }

  /**
   * Creates an index. Rejects with InvalidArgumentError if a different index has the name.
   * @example await client.indexes.create('customer', { data: 'customer.id' });
   */
  async create(name: string, field: IndexedFields, options: CallOptions = {}): Promise<void> {
    checkKeys(field, ['data', 'metadata', 'types'], 'field');
    const { data, metadata, types } = field;
    if ((data === undefined) === (metadata === undefined)) {
      throw invalid('field', 'must have exactly one source', 'either data or metadata');
    }
    const request = {
      name: checkText(name, 'name'),
      field: data === undefined ? fieldMessage('metadata', metadata) : fieldMessage('data', data),
      types: types === undefined ? undefined : { names: checkList(types, 'field.types', checkText) },
    } satisfies CreateIndexRequest;
    await this.#caller.call(SERVICE.createIndex, request, options, 'append');
  }

  /** Drops an index of a field. Returns false if there was none, which a retry may also find. */
  async drop(name: string, options: CallOptions = {}): Promise<boolean> {
    return (await this.#caller.call(SERVICE.dropIndex, { name: checkText(name, 'name') }, options, 'append')).existed;
  }

  /** Switches the built-in index `category`, `event-id` or `correlation` on or off. */
  async switch(name: string, on: boolean, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(
      SERVICE.switchIndex,
      { name: checkText(name, 'name'), on: checkBoolean(on, 'on') },
      options,
      'append',
    );
  }
}

function fieldMessage(source: 'data' | 'metadata', given: unknown): NonNullable<CreateIndexRequest['field']> {
  const paths = oneOrMore(given, `field.${source}`, checkText);
  const [path = ''] = paths;
  if (paths.length === 1) return source === 'data' ? { $case: source, data: path } : { $case: source, metadata: path };
  return source === 'data'
    ? { $case: 'dataPaths', dataPaths: { paths } }
    : { $case: 'metadataPaths', metadataPaths: { paths } };
}
