/**
 * The HTTP API: finds the route of a request, gives it a deadline, and answers it with calls of the
 * method table.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { fromBinary } from '@bufbuild/protobuf';
import { StoreError } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { CallHandlers, DirectMethod } from '../../grpc/calls/start-call.ts';
import { defined } from '../../lib/assert.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { methodAt } from '../json/descriptors.ts';
import { parseBody } from '../json/parse-body.ts';
import { PAYLOAD_STYLES } from '../json/payload.ts';
import { readMessage } from '../json/read-message.ts';
import { readInteger, readWord } from '../json/scalars.ts';
import { writeMessage } from '../json/write-message.ts';
import { POLLING } from '../../lib/page-headers.ts';
import { refuse, sendJson } from '../refusal.ts';
import { answerPage } from './event-page.ts';
import { inHttpTerms, toHttpRefusal } from './failures.ts';
import { answerRevision } from './find-revision.ts';
import { findRoute } from './find-route.ts';
import { HttpCall } from './http-call.ts';
import type { Exchange } from './http-call.ts';
import { answerLive } from './live-events.ts';
import { answerLookup } from './look-up-events.ts';
import { memberMethods } from './member-methods.ts';
import type { MemberFacts } from './member-methods.ts';
import { OPENAPI_PATH, openApiJson } from './openapi.ts';
import { readParameters, TIMEOUT, withParameters } from './parameters.ts';
import type { Parameters } from './parameters.ts';
import { BODY_BYTES_MAX, withBody } from './read-body.ts';
import { hasBody } from './routes.ts';
import type { ApiRoute } from './routes.ts';
import type { ServedRequest } from './served-request.ts';

export interface ApiParts extends MemberFacts {
  readonly handlers: CallHandlers;
  /** The largest request that the server's memory allows. */
  readonly requestBytesMax: number;
}

const CLOSED = new StoreError('CANCELLED', 'the request is over', { reason: 'it is answered, or its client is gone' });

export class HttpApi {
  readonly #handlers: CallHandlers;
  readonly #methods: ReadonlyMap<string, DirectMethod>;
  readonly #bodyBytesMax: number;

  constructor({ handlers, requestBytesMax, ...facts }: ApiParts) {
    const methods = [...handlers.methods, ...memberMethods(facts, handlers.context)];
    this.#handlers = handlers;
    this.#methods = new Map(methods.map((method) => [method.path, method]));
    this.#bodyBytesMax = Math.min(BODY_BYTES_MAX, requestBytesMax);
  }

  /** Answers a request, with an error if need be. Never rejects. */
  async answer(request: IncomingMessage, response: ServerResponse, path: string, query: string): Promise<void> {
    const notes = { madeIds: false };
    try {
      // Node leaves out the body of the answer to HEAD.
      const verb = request.method === 'HEAD' ? 'GET' : (request.method ?? '');
      const found = path === OPENAPI_PATH && verb === 'GET' ? null : findRoute(verb, path);
      if (found === null) sendJson(response, openApiJson(String(request.headers['x-forwarded-prefix'] ?? '')));
      else if ('status' in found) refuse(response, found);
      else {
        const parameters = readParameters(found.route, found.values, query);
        await this.#answer(this.#serve(request, response, found.route, parameters), notes);
      }
    } catch (error) {
      const failure = this.#handlers.context.failures.report(error, 'HTTP', request.socket.remoteAddress ?? '');
      refuse(response, inHttpTerms(toHttpRefusal(failure, notes.madeIds), error));
    }
  }

  #answer(served: ServedRequest, notes: { madeIds: boolean }): Promise<void> {
    const { route, request, response, parameters } = served;
    const { 'content-length': length = '0', 'transfer-encoding': chunked } = request.headers;
    if (!hasBody(route) && (length !== '0' || chunked !== undefined)) {
      throw invalidArgument('body', `is not supported with ${route.verb}`, 'parameters in the URL');
    }
    switch (route.answer) {
      case 'page':
        return answerPage(served, this.#handlers.context.clock);
      case 'live':
        return answerLive(served, this.#handlers.context.clock);
      case 'revision':
        return answerRevision(served);
      case 'lookup':
        return answerLookup(served);
      case 'member':
        return served.call(route.method, {
          send: () => Buffer.from(String(readInteger(parameters.get('after') ?? 0, 'after'))),
          receive: (message, flushed) => sendJson(response, Buffer.from(message).toString(), flushed),
        });
      case 'message':
        return this.#answerMessage(served, notes);
    }
  }

  #answerMessage(served: ServedRequest, notes: { madeIds: boolean }): Promise<void> {
    const { route, response, parameters } = served;
    const { input, output } = methodAt(route.method);
    const budget = defined(this.#handlers.context.memory ?? undefined, 'the memory of calls').requests;
    const encode = (body: Buffer): Uint8Array => {
      const { bytes, madeIds } = readMessage(input, withParameters(route, parameters, parseBody(body)));
      notes.madeIds = madeIds;
      return bytes;
    };
    return served.call(route.method, {
      send: () => withBody(served, { budget, bytesMax: this.#bodyBytesMax }, encode),
      receive: (message, flushed) => {
        sendJson(response, writeMessage(output, fromBinary(output, message), served), flushed);
      },
    });
  }

  #serve(request: IncomingMessage, response: ServerResponse, route: ApiRoute, parameters: Parameters): ServedRequest {
    const { clock } = this.#handlers.context;
    const { minimum, maximum } = TIMEOUT;
    const millis = readInteger(parameters.get('timeoutMillis') ?? TIMEOUT.default, 'timeoutMillis', minimum, maximum);
    const payloads = readWord(parameters.get('payloads') ?? 'json', 'payloads', PAYLOAD_STYLES);
    const payloadBytesMax = readInteger(
      parameters.get('payloadBytesMax') ?? Number.MAX_SAFE_INTEGER,
      'payloadBytesMax',
    );
    const controller = new AbortController();
    const keepOpen = clock.setTimer(millis, () => {
      const reason = `it took longer than ${describeDuration(millis)} (timeoutMillis)`;
      controller.abort(new StoreError('DEADLINE_EXCEEDED', `the request was aborted: ${reason}`, { reason }));
    });
    const finish = (): void => {
      keepOpen();
      controller.abort(CLOSED);
    };
    response.once('close', finish);
    const deadline = route.answer === 'live' ? Infinity : clock.nowMicros() / 1000 + millis;
    const repeated = route.answer === 'lookup' ? 'lookups' : 'reads';
    const polls = request.headers[POLLING] === 'true' ? repeated : undefined;
    const exchange: Exchange = { request, response, deadline, polls, signal: controller.signal };
    const call: ServedRequest['call'] = (path, parts) =>
      new HttpCall(exchange, parts).run(defined(this.#methods.get(path), `the method ${path}`), this.#handlers);
    return { ...exchange, route, parameters, payloads, payloadBytesMax, call, finish, keepOpen };
  }
}
