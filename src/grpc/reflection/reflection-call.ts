/**
 * Server reflection, so that tools such as grpcurl need no proto files. Versions v1 and v1alpha
 * differ only in their name. A request is read only after the client has received the previous
 * response. The library's implementation is not used, because it answers without that limit.
 */
import { status as Code } from '@grpc/grpc-js';
import { notServing } from '../../domain/errors.ts';
import { ServerReflectionRequest, ServerReflectionResponse } from '../../wire/gen/grpc/reflection/v1/reflection.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { CallContext } from '../calls/call-context.ts';
import { ServerCall } from '../calls/server-call.ts';
import type { Call } from '../calls/call.ts';

type Answer = ServerReflectionResponse['messageResponse'];

/** One call with any number of requests. */
export class ReflectionCall extends ServerCall {
  readonly #services: readonly string[];
  #answered = Promise.resolve();

  /** `services` are the full names of the services that reflection lists. */
  constructor(base: Call, context: CallContext, method: string, services: readonly string[]) {
    super(base, context, method, context.clock.monotonicMillis());
    this.#services = services;
    context.add(this);
  }

  onReceiveMessage(message: Uint8Array): void {
    this.requests.hold(message);
    this.#answered = this.#answer(message).catch((error: unknown) => this.fail(error));
  }

  onReceiveHalfClose(): void {
    void this.#answered.then(() => this.succeed());
  }

  drain(): void {
    this.fail(notServing('the server is stopping'));
  }

  async #answer(message: Uint8Array): Promise<void> {
    const originalRequest = decodeRequest(ServerReflectionRequest, message);
    const messageResponse = await answer(originalRequest, this.#services);
    if (this.ended) return;
    const response = { validHost: originalRequest.host, originalRequest, messageResponse };
    void this.sendFlushed(ServerReflectionResponse.encode(response).finish()).then(() => {
      this.requests.letGo(message.length);
      if (!this.ended) this.readMore();
    });
  }
}

async function answer(
  { messageRequest: asked }: ServerReflectionRequest,
  services: readonly string[],
): Promise<Answer> {
  const files = await import('./descriptor-index.ts');
  switch (asked?.$case) {
    case 'listServices':
      return { $case: 'listServicesResponse', listServicesResponse: { service: services.map((name) => ({ name })) } };
    case 'fileByFilename':
      return filesAnswer(files.fileByName(asked.fileByFilename), `there is no file "${asked.fileByFilename}"`);
    case 'fileContainingSymbol':
      return filesAnswer(
        files.fileBySymbol(asked.fileContainingSymbol),
        `there is no symbol "${asked.fileContainingSymbol}"`,
      );
    case 'allExtensionNumbersOfType':
    case 'fileContainingExtension':
      return failure(Code.NOT_FOUND, 'the protocol has no extensions');
    case undefined:
      return failure(Code.INVALID_ARGUMENT, 'the request has no field set');
  }
}

function filesAnswer(fileDescriptorProto: Uint8Array[] | null, missing: string): Answer {
  if (fileDescriptorProto === null) return failure(Code.NOT_FOUND, missing);
  const buffers = fileDescriptorProto.map((bytes) => Buffer.from(bytes));
  return { $case: 'fileDescriptorResponse', fileDescriptorResponse: { fileDescriptorProto: buffers } };
}

function failure(errorCode: Code, errorMessage: string): Answer {
  return { $case: 'errorResponse', errorResponse: { errorCode, errorMessage } };
}
