/**
 * A proxy in front of the object store of a test. It injects faults, and always drops the headers
 * of conditional writes, as some providers do.
 */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

/**
 * `refuse`: answers 500. `throttle`: answers 503. `drop`: closes the connection before the server
 * sees the request. `cut`: closes it in the middle of the answer, after the request took effect.
 * `hang`: holds the request until {@link FaultProxy.release}. `alter`: flips a bit of an upload, or
 * of a downloaded file.
 */
export const TARGET_FAULTS = ['refuse', 'throttle', 'drop', 'cut', 'hang', 'alter'] as const;
export type TargetFault = (typeof TARGET_FAULTS)[number];

/** What the proxy answers instead of the server. */
export type ScriptedAnswer = readonly [status: number, xml: string, azureCode?: string];

const THROTTLED: ScriptedAnswer = [503, '<Error><Code>SlowDown</Code></Error>', 'ServerBusy'];

export interface FaultProxy {
  readonly endpoint: string;
  /** Chooses the fault for each request. Null: none. */
  fault: (method: string, path: string) => TargetFault | ScriptedAnswer | null;
  /** Sends the held requests on, however late. Resolves when the server has answered them. */
  release(): Promise<void>;
  stop(): Promise<void>;
}

/** `upstream`: the endpoint of the server. */
export async function startFaultProxy(upstream: string): Promise<FaultProxy> {
  const held: (() => Promise<void>)[] = [];
  const serve = async (incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> => {
    const { method = '', url = '' } = incoming;
    const fault = proxy.fault(method, url);
    const body = await buffer(incoming);
    if (fault === 'refuse') outgoing.writeHead(500).end('<Error><Code>InternalError</Code></Error>');
    else if (fault === 'throttle') answerWith(outgoing, THROTTLED);
    else if (typeof fault === 'object' && fault !== null) answerWith(outgoing, fault);
    else if (fault === 'drop') outgoing.destroy();
    else if (fault === 'hang') held.push(() => forward(upstream, incoming, body, outgoing, null));
    else await forward(upstream, incoming, body, outgoing, fault);
  };
  const server = createServer((incoming, outgoing) => {
    serve(incoming, outgoing).catch(() => outgoing.destroy());
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const proxy: FaultProxy = {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    fault: () => null,
    release: async () => {
      await Promise.all(held.splice(0).map((send) => send()));
    },
    stop: async () => {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
  return proxy;
}

function answerWith(outgoing: ServerResponse, [status, xml, code]: ScriptedAnswer): void {
  const headers = { 'content-type': 'application/xml', ...(code !== undefined && { 'x-ms-error-code': code }) };
  outgoing.writeHead(status, headers).end(xml);
}

async function forward(
  upstream: string,
  { method, url = '', headers: all }: IncomingMessage,
  body: Buffer,
  outgoing: ServerResponse,
  fault: 'cut' | 'alter' | null,
): Promise<void> {
  const headers = Object.fromEntries(Object.entries(all).filter(([name]) => !/^(if-|expect$)/.test(name)));
  if (fault === 'alter') flipBit(body);
  const sent = request(upstream + url, { method, headers, agent: false }).end(body);
  const [answer] = (await once(sent, 'response')) as [IncomingMessage];
  const content = await buffer(answer);
  const isFile = url.includes('x-id=GetObject') || 'x-ms-blob-type' in answer.headers;
  if (fault === 'alter' && isFile && (answer.statusCode ?? 0) < 300) flipBit(content);
  if (fault === 'cut' && content.length === 0) {
    outgoing.destroy();
    return;
  }
  outgoing.writeHead(answer.statusCode ?? 502, answer.headers);
  if (fault === 'cut') outgoing.write(content.subarray(0, content.length >> 1), () => outgoing.destroy());
  else outgoing.end(content);
}

function flipBit(bytes: Buffer): void {
  const at = bytes.length >> 1;
  if (bytes.length > 0) bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
}
