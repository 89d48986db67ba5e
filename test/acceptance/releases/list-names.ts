/**
 * Lists the names that the sources below a root offer to users, one text for each. A later version
 * keeps the promises of a release if its lists contain those of the release.
 */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import type { DescriptorProto, EnumDescriptorProto } from '@bufbuild/protobuf/wkt';
import { Command } from 'commander';
import ts from 'typescript-6';
import { vi } from 'vitest';
import { runCli } from '../../support/run-cli.ts';

/** Commands with their flags and the places of their arguments, including hidden ones. */
export async function commandNames(root: string): Promise<string[]> {
  const parse = vi.spyOn(Command.prototype, 'parseAsync');
  await runCli(root, ['--help']);
  const [program] = parse.mock.contexts as Command[];
  parse.mockRestore();
  const namesOf = (command: Command, parent: string): string[] =>
    [command.name(), ...command.aliases()].flatMap((name) => {
      const path = `${parent} ${name}`.trim();
      const flags = command.options.flatMap(({ short, long }) => [short ?? [], long ?? []].flat());
      const places = command.registeredArguments.map((_, at) => `argument ${at + 1}`);
      const own = [path, ...[...flags, ...places].map((part) => `${path} ${part}`)];
      return [...own, ...command.commands.flatMap((child) => namesOf(child, path))];
    });
  return program === undefined ? [] : namesOf(program, '');
}

/** The settings of server and operator, and the variables, labels and annotations in the source. */
export async function settingNames(root: string): Promise<string[]> {
  const [settings = ''] = globSync('src/**/config/settings.ts', { cwd: root });
  const server = (await import(join(root, settings))) as { SETTING_KEYS: string[] };
  const operator = (await import(join(root, 'operator/settings.ts'))) as {
    parseArguments(args: string[], version: string): { text: string };
  };
  const literals = /(?<=['`])(GRAVEYAR_[A-Z_]+|graveyar\.dev\/[a-z-]+)(?=['`])/g;
  return [
    ...server.SETTING_KEYS,
    ...(operator.parseArguments(['--help'], '').text.match(/(?<=^ +)--[a-z-]+|OPERATOR_[A-Z_]+/gm) ?? []),
    ...globSync('{src,operator}/**/*.ts', { cwd: root }).flatMap((file) => read(root, file).match(literals) ?? []),
  ];
}

/**
 * The SDK's exports, with the members of its classes and types, and the values of its unions.
 * `onRequired` gets each field that an object literal of its owner's type must have.
 */
export function sdkNames(root: string, onRequired?: (owner: string, name: string) => void): string[] {
  const entry = join(root, 'src/client/index.ts');
  // The smallest library has the utility types, such as Extract.
  const lib = ['lib.es5.d.ts'];
  const options = { allowImportingTsExtensions: true, module: ts.ModuleKind.NodeNext, lib, types: [] };
  const host = ts.createCompilerHost(options);
  // Parsing the declarations of packages takes seconds, and none of them is ours.
  host.fileExists = (path) => !path.includes('/node_modules/') && existsSync(path);
  const program = ts.createProgram([entry], options, host);
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(entry);
  const module = source === undefined ? undefined : checker.getSymbolAtLocation(source);
  const membersOf = (type: ts.Type, path: string, depth: number): string[] => {
    if (type.isUnion()) return type.types.flatMap((part) => membersOf(part, path, depth));
    if (type.isStringLiteral()) return [`${path} = ${type.value}`];
    if (depth === 0) return [];
    return type.getProperties().flatMap((member) => {
      const isBuiltIn = member.declarations?.every((one) => program.isSourceFileDefaultLibrary(one.getSourceFile()));
      if (isBuiltIn === true || /^(#|__)/.test(member.name)) return [];
      const name = `${path}.${member.name}`;
      const isOptional = (member.flags & ts.SymbolFlags.Optional) !== 0;
      if (!isOptional && member.declarations?.some(ts.isTypeElement) === true) onRequired?.(path, name);
      return [name, ...membersOf(checker.getTypeOfSymbol(member), name, depth - 1)];
    });
  };
  return (module === undefined ? [] : checker.getExportsOfModule(module)).flatMap((exported) => {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const isType = (symbol.flags & ts.SymbolFlags.Type) !== 0;
    const type = isType ? checker.getDeclaredTypeOfSymbol(symbol) : checker.getTypeOfSymbol(symbol);
    return [exported.name, ...membersOf(type, exported.name, 2)];
  });
}

/** The public RPCs, and their messages and enums with the numbers and types on the wire. */
export async function protoNames(root: string): Promise<string[]> {
  const { descriptorSet } = (await import(join(root, 'src/wire/gen/descriptor-set.ts'))) as { descriptorSet: string };
  const valuesOf = ({ name, value }: EnumDescriptorProto): string[] =>
    value.map((one) => `${name}.${one.name} = ${one.number}`);
  const fieldsOf = ({ name, field, nestedType, enumType }: DescriptorProto): string[] => [
    name,
    ...field.map((one) => `${name}.${one.name} = ${one.number}: ${one.label} ${one.type} ${one.typeName}`),
    ...[...nestedType.flatMap(fieldsOf), ...enumType.flatMap(valuesOf)].map((inner) => `${name}.${inner}`),
  ];
  return fromBinary(FileDescriptorSetSchema, Buffer.from(descriptorSet, 'base64'))
    .file.filter((one) => one.package === 'graveyar.v1')
    .flatMap(({ service, messageType, enumType }) => [
      ...service.flatMap(({ name, method }) =>
        method.map((rpc) => `${name}/${rpc.name}(${rpc.inputType}): ${rpc.outputType}`),
      ),
      ...messageType.flatMap(fieldsOf),
      ...enumType.flatMap(valuesOf),
    ]);
}

interface Schema {
  readonly properties?: Record<string, Schema>;
  readonly items?: Schema;
  readonly anyOf?: Schema[];
  readonly enum?: unknown[];
}

interface Definition {
  readonly spec: {
    versions: { name: string; schema: { openAPIV3Schema: Schema }; additionalPrinterColumns: { name: string }[] }[];
  };
}

/** The values of both charts, and the fields and columns of the custom resource. */
export function kubernetesNames(root: string): string[] {
  const pathsOf = ({ properties = {}, items, anyOf = [], enum: values = [] }: Schema, path: string): string[] => [
    path,
    ...values.flatMap((value) => (typeof value === 'string' ? [`${path} = ${value}`] : [])),
    ...Object.entries(properties).flatMap(([name, inner]) => pathsOf(inner, `${path}.${name}`)),
    ...[items ?? [], anyOf].flat().flatMap((inner) => pathsOf(inner, path)),
  ];
  const { spec } = JSON.parse(read(root, 'charts/graveyar-db-operator/files/graveyarclusters.json')) as Definition;
  return [
    ...['graveyar-db', 'graveyar-db-operator'].flatMap((chart) =>
      pathsOf(JSON.parse(read(root, `charts/${chart}/values.schema.json`)) as Schema, chart),
    ),
    ...spec.versions.flatMap(({ name, schema, additionalPrinterColumns }) => [
      ...pathsOf(schema.openAPIV3Schema, name),
      ...additionalPrinterColumns.map((column) => `${name} column ${column.name}`),
    ]),
  ];
}

/** The store's own metrics in a scrape, with their types and each value of their labels. */
export function metricNames(scrape: string): string[] {
  const labelled = [...scrape.matchAll(/^(graveyar_\w+)\{(.*)\}/gm)].flatMap(([, name = '', labels = '']) =>
    (labels.match(/\w+="[^"]*"/g) ?? []).map((label) => `${name}{${label.replace(/^(version|commit)=.*/, '$1')}}`),
  );
  return [...(scrape.match(/(?<=^# TYPE )graveyar_.*/gm) ?? []), ...labelled];
}

/** The paths of all keys in a JSON value. */
export function jsonKeys(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => jsonKeys(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [`${path}.${key}`, ...jsonKeys(inner, `${path}.${key}`)]);
}

function read(root: string, file: string): string {
  return readFileSync(join(root, file), 'utf8');
}
