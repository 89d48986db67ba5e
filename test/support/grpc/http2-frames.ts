/**
 * HTTP/2 as bytes, for what Node's own client refuses to send.
 */

export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
export const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, continuation: 9 } as const;
export const END_HEADERS = 4;
/** Repeats the header that was indexed last (RFC 7541, section 6.1). */
export const LAST_INDEXED = 0x80 + 62;

/** Frame of RFC 9113, section 4.1. */
export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** A header that is not compressed (RFC 7541, section 6.2). Texts have at most 16 KiB. */
export function header(name: string, value: string, isIndexed = false): Buffer {
  const text = (of: string): Buffer => {
    const rest = of.length - 127;
    const length = rest < 0 ? [of.length] : [127, 128 + (rest % 128), rest >> 7];
    return Buffer.concat([Buffer.from(length), Buffer.from(of)]);
  };
  return Buffer.concat([Buffer.of(isIndexed ? 0x40 : 0), text(name), text(value)]);
}

/** The headers of a gRPC call. */
export function callHeaders(path: string): Buffer {
  return Buffer.concat([
    header(':method', 'POST'),
    header(':scheme', 'http'),
    header(':path', path),
    header(':authority', 'localhost'),
    header('content-type', 'application/grpc'),
    header('te', 'trailers'),
  ]);
}
