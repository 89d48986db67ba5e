/**
 * Finds the server's proto files by name and by the symbols that they declare. Importing this file
 * parses all descriptors, so it is imported only when a client asks.
 */
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import type { DescriptorProto, FileDescriptorProto } from '@bufbuild/protobuf/wkt';
import { descriptorSet } from '../../wire/gen/descriptor-set.ts';

const files = new Map<string, { readonly bytes: Uint8Array; readonly imports: readonly string[] }>();
const fileNamesBySymbol = new Map<string, string>();
for (const file of fromBinary(FileDescriptorSetSchema, Buffer.from(descriptorSet, 'base64')).file) {
  files.set(file.name, { bytes: toBinary(FileDescriptorProtoSchema, file), imports: file.dependency });
  const prefix = file.package === '' ? '' : `${file.package}.`;
  for (const symbol of symbolsIn(file)) fileNamesBySymbol.set(prefix + symbol, file.name);
}

/** Returns the serialized file and all that it imports, each once, or null if it is unknown. */
export function fileByName(name: string): Uint8Array[] | null {
  if (!files.has(name)) return null;
  const names = new Set([name]);
  for (const next of names) for (const imported of files.get(next)?.imports ?? []) names.add(imported);
  return [...names].flatMap((next) => files.get(next)?.bytes ?? []);
}

/** Like {@link fileByName}, for the file that declares a symbol such as `graveyar.v1.Event`. */
export function fileBySymbol(symbol: string): Uint8Array[] | null {
  const name = fileNamesBySymbol.get(symbol);
  return name === undefined ? null : fileByName(name);
}

/** Yields the names that a file or message declares, relative to it. */
function* symbolsIn(scope: FileDescriptorProto | DescriptorProto): Generator<string> {
  const isFile = 'service' in scope;
  const messages = isFile ? scope.messageType : scope.nestedType;
  const members = isFile ? scope.service : [...scope.field, ...scope.oneofDecl];
  // The values of an enum belong to the scope that contains the enum.
  const enums = scope.enumType.flatMap((list) => [list, ...list.value]);
  for (const { name } of [...messages, ...members, ...enums, ...scope.extension]) yield name;
  for (const message of messages) for (const inner of symbolsIn(message)) yield `${message.name}.${inner}`;
  for (const service of isFile ? scope.service : []) {
    for (const method of service.method) yield `${service.name}.${method.name}`;
  }
}
