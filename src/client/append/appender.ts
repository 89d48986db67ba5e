/**
 * Makes the single appends and the transactions of a client.
 */
import type { AppendResult } from '../../domain/append.ts';
import { defined } from '../../lib/assert.ts';
import { AppendTransactionRequest } from '../../wire/gen/graveyar/v1/event_store.ts';
import { CALL_KEYS, checkBoolean, checkOptions, invalid } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import { appendMessage } from '../new-event.ts';
import type { NewEvent } from '../new-event.ts';
import type { QueryWarnings } from '../read/query-warnings.ts';
import { checkStore } from '../read/read-requests.ts';
import { checkQuery } from '../read/request-fields.ts';
import { suggestIndex } from '../read/search.ts';
import { CHANGE_KEYS } from './append-options.ts';
import type { AppendOptions } from './append-options.ts';
import { checkRequestBytes, encodeAppend } from './encode-append.ts';
import type { StreamAppendMessage } from './encode-append.ts';
import { APPEND, TRANSACTION } from './shared-appends.ts';
import { checkMessages, transactionMessage, withImports } from './transaction.ts';
import type { TransactionOptions, TransactionPart } from './transaction.ts';

const APPEND_KEYS = [...CHANGE_KEYS, 'condition', 'missedEvents', ...CALL_KEYS] as const;
const TRANSACTION_KEYS = ['condition', 'checks', 'deletions', 'deletionId', 'sequence', 'store', ...CALL_KEYS] as const;

/** The methods have the contracts of `GraveyarClient`. They reject for invalid arguments. */
export class Appender {
  readonly #caller: RpcCaller;
  readonly #queries: QueryWarnings;

  constructor(caller: RpcCaller, queries: QueryWarnings) {
    this.#caller = caller;
    this.#queries = queries;
  }

  append(streamId: string, events: readonly NewEvent[], options: AppendOptions): Promise<AppendResult> {
    const span = this.#caller.settings.traces.startAppend('append', streamId);
    const checked = (): StreamAppendMessage => {
      checkOptions(options, APPEND_KEYS);
      const message = appendMessage(streamId, events, options.expectedVersion);
      span?.stamp([message], [{ events }]);
      return message;
    };
    const isPlain = (options as AppendOptions | null)?.condition === undefined;
    const result = isPlain
      ? this.#caller.append(APPEND, () => plainRequest(checked(), options), options)
      : this.#appendIf(checked, options);
    return span?.endWith(result) ?? result;
  }

  transaction(parts: readonly TransactionPart[], options: TransactionOptions): Promise<readonly AppendResult[]> {
    const span = this.#caller.settings.traces.startAppend('transaction');
    const results = this.#transact(() => {
      checkOptions(options, TRANSACTION_KEYS);
      const message = transactionMessage(parts, options);
      span?.stamp(message.appends, parts);
      const checks = checkMessages(options, message.appends.length + message.deletions.length > 0);
      return withImports({ ...message, appends: [...message.appends, ...checks] }, parts);
    }, options);
    return span?.endWith(results) ?? results;
  }

  /** Only the request of a transaction has a condition. */
  async #appendIf(checked: () => StreamAppendMessage, options: AppendOptions): Promise<AppendResult> {
    const appends = [checked()];
    if (checkBoolean(options.missedEvents ?? false, 'missedEvents'))
      throw invalid('missedEvents', 'is set together with condition', 'one of them');
    const [result] = await this.#transact(() => ({ ...transactionMessage([], options), appends }), options);
    return defined(result, 'a result for the only part');
  }

  #transact(build: () => AppendTransactionRequest, options: TransactionOptions): Promise<readonly AppendResult[]> {
    const request = (): Uint8Array => {
      const message = build();
      this.#queries.ofQuery(options.condition?.query);
      const encoded = AppendTransactionRequest.encode(message).finish();
      checkRequestBytes(encoded.length, message.appends.length === 1 ? 'events' : 'parts');
      return encoded;
    };
    return this.#caller.append(TRANSACTION, request, options).then(
      ({ appends }) => appends,
      (error: unknown) => {
        throw suggestIndex(error, () => checkQuery(options.condition?.query ?? { items: [] }, 'query'));
      },
    );
  }
}

function plainRequest(message: StreamAppendMessage, options: AppendOptions): Uint8Array {
  const missedEvents = checkBoolean(options.missedEvents ?? false, 'missedEvents');
  const store = checkStore(options.store);
  return encodeAppend(missedEvents || store !== undefined ? { ...message, missedEvents, store } : message);
}
