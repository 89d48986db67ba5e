/**
 * Decodes requests with the generated code, and bounds its work. It creates an object for every two
 * bytes of a hostile message, so the size of a request is no bound.
 */
import { countText, invalidArgument } from '../domain/validate-text.ts';
import { invalidRequest, RequestReader } from '../wire/request-reader.ts';
import type { MessageDecoder } from '../wire/request-reader.ts';

/** Twenty for each event of the largest append. */
export const FIELDS_MAX = 200_000;

function boundedReader(message: Uint8Array): RequestReader {
  const reader = new RequestReader(message);
  if (message.length < FIELDS_MAX) return reader;
  // A field has a tag, and most have a length. The library reads both with this property.
  const read = reader.uint32.bind(reader);
  let numbersLeft = 2 * FIELDS_MAX;
  reader.uint32 = () => {
    numbersLeft -= 1;
    if (numbersLeft >= 0) return read();
    throw invalidArgument('request', 'has too many fields', `${countText(FIELDS_MAX)} in one message`);
  };
  return reader;
}

/** Decodes a request message. Throws INVALID_ARGUMENT with the reason. */
export function decodeMessage<T>(decoder: MessageDecoder<T>, message: Uint8Array): T {
  try {
    return decoder.decode(boundedReader(message));
  } catch (error) {
    throw invalidRequest(error);
  }
}
