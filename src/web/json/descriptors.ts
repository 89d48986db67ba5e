/**
 * The descriptors of the public API, from the same compiled files that reflection serves.
 */
import { createFileRegistry, fromBinary } from '@bufbuild/protobuf';
import type { DescMessage, DescMethod } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { defined } from '../../lib/assert.ts';
import { descriptorSet } from '../../wire/gen/descriptor-set.ts';

const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(descriptorSet, 'base64')));
const methods = new Map<string, DescMethod>();

/** Returns the message of this name in `graveyar.v1`. */
export function messageType(name: string): DescMessage {
  return defined(registry.getMessage(`graveyar.v1.${name}`), `the message ${name}`);
}

/** Returns the method with this gRPC path. */
export function methodAt(path: string): DescMethod {
  return methods.getOrInsertComputed(path, findMethod);
}

function findMethod(path: string): DescMethod {
  const [, service = '', name] = path.split('/');
  const method = registry.getService(service)?.methods.find((one) => one.name === name);
  return defined(method, `the method ${path}`);
}
