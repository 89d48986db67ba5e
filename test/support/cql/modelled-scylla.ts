/**
 * Puts the model of `differing-replicas.ts` behind our real connection, in place of the driver's
 * network. Every table has the same one partition, which has a static row in the table `log`.
 */
import { Client, types } from 'cassandra-driver';
import type { QueryOptions } from 'cassandra-driver';
import { vi } from 'vitest';
import { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { readReplicas } from './differing-replicas.ts';
import type { Replica } from './differing-replicas.ts';

const INFO = { isSchemaInAgreement: true, queriedHost: '', triedHosts: {} };

/** A key as the column `row` of the state has it. */
export const rowKey = (key: number): Buffer => Buffer.of(key >> 8, key);
export const keyIn = (value: unknown): number =>
  value instanceof Uint8Array ? Buffer.from(value).readUInt16BE() : Number(value);

export class ModelledScylla {
  /** Returns the replicas that a statement meets. A statement for one replica meets the first. */
  majority: () => readonly Replica[] = () => [];
  pageItems = Infinity;
  /** The number of rows in each answer of a majority. */
  readonly answers: number[] = [];
  /** How often a coordinator has asked the replicas again. */
  extraRounds = 0;

  /** From now on, all connections of the process reach this model. */
  connect(): Promise<CqlConnection> {
    vi.spyOn(Client.prototype, 'connect').mockResolvedValue();
    vi.spyOn(Client.prototype, 'execute').mockImplementation((query, params, options = {}) =>
      Promise.resolve({ ...this.#answer(query, params, options), info: INFO, wasApplied: () => true }),
    );
    const place = { contactPoints: ['127.0.0.1'], port: 1, datacenter: 'dc1', keyspace: 'shop' };
    return CqlConnection.connect({ ...place, consistency: 'quorum', timeoutMillis: 600_000 });
  }

  #answer(
    query: string,
    params: readonly unknown[],
    { consistency, fetchSize = 5000, pageState }: QueryOptions & { readonly pageState?: string },
  ): Pick<types.ResultSet, 'rows' | 'pageState'> {
    if (!query.startsWith('SELECT') || params[0] === 'scylla_local') return { rows: [{}] };
    const descends = query.includes('DESC');
    const terms = Array.from(query.matchAll(/(id =|\S+) \?/g), ([, operator], at) => ({ operator, value: params[at] }));
    const [after, left = Number(terms.find(({ operator }) => operator === 'LIMIT')?.value ?? Infinity)] =
      pageState?.split(' ').map(Number) ?? [];
    if (after !== undefined) terms.push({ operator: descends ? '<' : '>', value: after });
    const isOne = consistency === types.consistencies.one;
    const page = readReplicas(this.majority().slice(0, isOne ? 1 : undefined), {
      selects: (key) => terms.every(({ operator, value }) => holds(key, operator, value)),
      descends,
      limit: left,
      pageItems: fetchSize === 0 || query.includes('id = ?') ? null : Math.min(fetchSize, this.pageItems),
      hasStaticRow: query.includes('FROM log'),
      onExtraRound: () => (this.extraRounds += 1),
    });
    if (!isOne) this.answers.push(page.keys.length);
    const next = page.after === undefined ? null : `${page.after} ${left - page.keys.length}`;
    return { rows: page.keys.map(rowOf), pageState: next };
  }
}

function holds(key: number, operator: string | undefined, value: unknown): boolean {
  if (operator === 'IN') return (value as bigint[]).includes(BigInt(key));
  if (operator === 'id =') return key === keyIn(value);
  if (operator === '>=') return key >= keyIn(value);
  if (operator === '>') return key > keyIn(value);
  return operator !== '<' || key < keyIn(value);
}

function rowOf(key: number): Record<string, unknown> {
  const numbers = ['pos', 'place', 'id', 'beat', 'size', 'n'].map((column) => [column, BigInt(key)] as const);
  const texts = { store: 'main', grp: '', name: String(key), endpoint: '' };
  return { ...Object.fromEntries(numbers), ...texts, row: rowKey(key), value: null, data: null };
}
