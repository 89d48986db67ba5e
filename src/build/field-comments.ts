/**
 * Extracts the comments of the public API's fields, for the OpenAPI description. They are not among
 * the descriptors, which every server loads.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { DescriptorProtoSchema, FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import type { DescriptorProto, FileDescriptorProto } from '@bufbuild/protobuf/wkt';

/**
 * Returns the comments by `Message.jsonName`, from a serialized FileDescriptorSet with source info.
 */
export function fieldComments(descriptors: Uint8Array): Record<string, string> {
  const files = fromBinary(FileDescriptorSetSchema, descriptors).file.filter((file) => file.package === 'graveyar.v1');
  return Object.fromEntries(files.flatMap(commentsOf));
}

/** The source info locates a comment by the field numbers and indexes that lead to its subject. */
function commentsOf({ messageType, sourceCodeInfo }: FileDescriptorProto): [string, string][] {
  const comments = new Map(sourceCodeInfo?.location.map(({ path, leadingComments }) => [path.join(), leadingComments]));
  const { field, nestedType } = DescriptorProtoSchema.field;
  const found: [string, string][] = [];
  const visit = (messages: readonly DescriptorProto[], scope: string, path: readonly number[]): void => {
    for (const [at, message] of messages.entries()) {
      const inner = `${scope}${message.name}.`;
      for (const [index, { jsonName }] of message.field.entries()) {
        const comment = comments.get([...path, at, field.number, index].join()) ?? '';
        found.push([inner + jsonName, comment.trim().replace(/\s+/g, ' ')]);
      }
      visit(message.nestedType, inner, [...path, at, nestedType.number]);
    }
  };
  visit(messageType, '', [FileDescriptorProtoSchema.field.messageType.number]);
  return found;
}
