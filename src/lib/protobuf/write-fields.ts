/**
 * Measures and writes protobuf fields whose tag has one byte, for the messages that are too
 * frequent for the generated code. Each writer returns the offset after what it has written. As in
 * proto3, the functions for numbers, texts and bytes leave out a value that is 0 or empty.
 */
import { varintLength, writeVarint } from '../varint.ts';

/** Bytes of a length-delimited field with this many bytes of content, even if that is 0. */
export function fieldLength(length: number): number {
  return 1 + varintLength(length) + length;
}

/** Bytes that {@link writeNumber} writes. */
export function numberLength(value: number): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}

/** Bytes that {@link writeText} writes. */
export function textLength(text: string): number {
  return text === '' ? 0 : fieldLength(Buffer.byteLength(text));
}

/** Bytes that {@link writeBytes} writes. */
export function bytesLength(bytes: Uint8Array): number {
  return bytes.length === 0 ? 0 : fieldLength(bytes.length);
}

/** Writes a tag and a varint, which is the length of the field or its value. */
export function writeHead(target: Uint8Array, at: number, tag: number, value: number): number {
  target[at] = tag;
  return writeVarint(target, at + 1, value);
}

/** Writes a length-delimited field, even an empty one. */
export function writeField(target: Buffer, at: number, tag: number, content: Uint8Array): number {
  const offset = writeHead(target, at, tag, content.length);
  target.set(content, offset);
  return offset + content.length;
}

/** Like {@link writeField}, for a text that has `length` bytes in UTF-8. */
export function writeUtf8Field(target: Buffer, at: number, tag: number, text: string, length: number): number {
  const offset = writeHead(target, at, tag, length);
  return offset + target.write(text, offset, length);
}

/** Writes a safe integer, unless it is 0. */
export function writeNumber(target: Buffer, at: number, tag: number, value: number): number {
  return value === 0 ? at : writeHead(target, at, tag, value);
}

/** Writes a text, unless it is empty. */
export function writeText(target: Buffer, at: number, tag: number, text: string): number {
  return text === '' ? at : writeUtf8Field(target, at, tag, text, Buffer.byteLength(text));
}

/** Writes bytes, unless there are none. */
export function writeBytes(target: Buffer, at: number, tag: number, bytes: Uint8Array): number {
  return bytes.length === 0 ? at : writeField(target, at, tag, bytes);
}
