/**
 * How each kind of protobuf field looks in JSON: how it is read, written and described. It differs
 * from the standard mapping where that is awkward with curl. Values are those of
 * `@bufbuild/protobuf`.
 */
import { ScalarType } from '@bufbuild/protobuf';
import type { DescEnum, DescField, DescMessage } from '@bufbuild/protobuf';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import { Parameter } from './parse-body.ts';
import type { RequestValue } from './parse-body.ts';
import { readBoolean, readInteger, readText, readTime, readWord, single, writeTime } from './scalars.ts';

/** A JSON Schema. */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** The form of one value; a repeated field is a list of them. */
export interface Form {
  readonly schema: JsonSchema;
  /** Returns undefined if the field is not set. Throws INVALID_ARGUMENT. */
  read(input: RequestValue, path: string): unknown;
  /** Returns a value for `JSON.stringify`. */
  write(value: never): unknown;
}

const TIME_SCHEMA = { type: 'string', format: 'date-time' };
const COUNT_SCHEMA = { type: 'integer', minimum: 0 };
const same = (value: unknown): unknown => value;

const text: Form = { schema: { type: 'string' }, read: readText, write: same };
const boolean: Form = { schema: { type: 'boolean' }, read: readBoolean, write: same };
const long: Form = { schema: COUNT_SCHEMA, read: (input, path) => BigInt(readInteger(input, path)), write: Number };
const short: Form = { ...long, read: (input, path) => readInteger(input, path, 0, 2 ** 32 - 1) };
const signed: Form = {
  schema: { type: 'integer' },
  read: (input, path) => readInteger(input, path, -(2 ** 31), 2 ** 31 - 1),
  write: same,
};
const signedLong: Form = {
  schema: signed.schema,
  read: (input, path) => BigInt(readInteger(input, path, Number.MIN_SAFE_INTEGER)),
  write: Number,
};
const micros: Form = {
  schema: TIME_SCHEMA,
  read: (input, path) => BigInt(readTime(input, path)),
  write: (value: bigint) => writeTime(Number(value)),
};
const timestamp: Form = {
  schema: TIME_SCHEMA,
  read: (input, path) => {
    const time = BigInt(readTime(input, path));
    return { seconds: time / 1_000_000n, nanos: Number(time % 1_000_000n) * 1000 };
  },
  write: ({ seconds, nanos }: { seconds: bigint; nanos: number }) =>
    writeTime(Number(seconds) * 1_000_000 + Math.floor(nanos / 1000)),
};
/** A message without fields, which only says that it is there. */
const marker: Form = {
  ...boolean,
  read: (input, path) => (readBoolean(input, path) ? {} : undefined),
  write: () => true,
};
/** A message that wraps a list, so that an empty one differs from none. */
const names: Form = {
  schema: { type: 'array', items: text.schema },
  read: (input, path) => ({ names: readList(input, path, readText) }),
  write: (value: { names: string[] }) => value.names,
};

const SCALARS: Partial<Record<ScalarType, Form>> = {
  [ScalarType.STRING]: text,
  [ScalarType.BOOL]: boolean,
  [ScalarType.UINT64]: long,
  [ScalarType.INT64]: signedLong,
  [ScalarType.UINT32]: short,
  [ScalarType.INT32]: signed,
};

/** Messages that are a choice of some markers and one number. */
const CHOICES = new Set(['ExpectedVersion', 'ReadConsistency']);
const forms = new WeakMap<DescField, Form>();

/** Returns whether the field is an event's data or metadata, which `payload.ts` maps. */
export function isPayload(field: DescField): boolean {
  return field.scalar === ScalarType.BYTES;
}

/**
 * Returns the form of a field that is not a payload. If the field holds an ordinary object, returns
 * its message type instead.
 */
export function formOf(field: DescField): Form | DescMessage {
  const form = forms.get(field) ?? findForm(field);
  if ('schema' in form) forms.set(field, form);
  return form;
}

/** Reads an array, or a parameter that is repeated. */
export function readList<T>(input: RequestValue, path: string, read: (item: RequestValue, path: string) => T): T[] {
  const items = input instanceof Parameter ? input.values : input;
  if (!Array.isArray(items)) throw invalidArgument(path, 'is not an array');
  return items.map((item, at) => read(item, `${path}[${at}]`));
}

function findForm({ message, enum: values, scalar, name }: DescField): Form | DescMessage {
  if (values !== undefined) return wordForm(values);
  if (message === undefined) {
    const form = defined(SCALARS[scalar], `a JSON form for the field ${name}`);
    return (form === long || form === signedLong) && name.endsWith('_at') ? micros : form;
  }
  if (message.typeName === 'google.protobuf.Timestamp') return timestamp;
  if (CHOICES.has(message.name)) return choiceForm(message);
  if (message.fields.length === 0) return marker;
  return message.fields.length === 1 && message.fields[0]?.name === 'names' ? names : message;
}

function wordOf(name: string): string {
  return name.toLowerCase().replaceAll('_', '-');
}

function wordForm({ values }: DescEnum): Form {
  const words = new Map(values.map(({ number, localName }) => [number, wordOf(localName)]));
  const given = [...words.values()].slice(1);
  return {
    schema: { type: 'string', enum: given },
    read: (input, path) => values[1 + given.indexOf(readWord(input, path, given))]?.number,
    write: (value: number) => (value === 0 ? undefined : words.get(value)),
  };
}

function choiceForm({ fields }: DescMessage): Form {
  const markers = new Map(fields.filter(({ message }) => message !== undefined).map((one) => [wordOf(one.name), one]));
  const number = fields.find(({ message }) => message === undefined)?.localName;
  const words = [...markers.keys()];
  return {
    schema: { anyOf: [{ type: 'string', enum: words }, COUNT_SCHEMA] },
    read: (input, path) => {
      const value = single(input, path);
      const isNumber = typeof value === 'number' || (input instanceof Parameter && /^-?\d/.test(value as string));
      if (isNumber) return { kind: { case: number, value: long.read(input, path) } };
      return { kind: { case: markers.get(readWord(input, path, words, ' or a number'))?.localName, value: {} } };
    },
    write: ({ kind }: { kind: { case: string; value: unknown } }) =>
      kind.case === number ? Number(kind.value) : words.find((word) => markers.get(word)?.localName === kind.case),
  };
}
