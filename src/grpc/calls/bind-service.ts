/**
 * Binds the unary methods of a generated service that only the leader may answer. The service gives
 * each method its path, and by default its codecs.
 */
import { decodeRequest } from '../../wire/request-reader.ts';
import { leaderCalls } from './forwarded-method.ts';
import type { Forwarder } from './forwarder.ts';
import type { CallFactory, UnaryMethod } from './unary-call.ts';

interface Generated {
  readonly path: string;
  readonly requestDeserialize: (message: never) => unknown;
  readonly responseSerialize: (response: never) => Uint8Array;
}

export type RequestOf<Method extends Generated> = ReturnType<Method['requestDeserialize']>;
/** The encoder of a response without fields ignores what the method returns. */
export type ResponseOf<
  Method extends Generated,
  Message = Parameters<Method['responseSerialize']>[0],
> = keyof Message extends never ? unknown : Message;

interface Binding<Message, Request, Response> extends Partial<UnaryMethod<Request, Response>> {
  /** Validates and converts the decoded request of a method without `read`. Throws StoreError. */
  readonly check?: (message: Message) => Request;
  readonly run: UnaryMethod<NoInfer<Request>, NoInfer<Response>>['run'];
  readonly target?: (request: NoInfer<Request>) => string;
  /** Whether the request may be sent again when its outcome is unknown. Default: true. */
  readonly repeatable?: boolean;
}

/** Creates the calls of one method of the service. */
export type Binder<Service extends Record<keyof Service, Generated>> = <
  Key extends keyof Service,
  Request = RequestOf<Service[Key]>,
  Response = ResponseOf<Service[Key]>,
>(
  key: Key,
  binding: Binding<RequestOf<Service[Key]>, Request, Response>,
) => CallFactory;

/** Without a forwarder, this server answers all calls itself. */
export function bindService<Service extends Record<keyof Service, Generated>>(
  service: Service,
  forwarder: Forwarder | null,
): Binder<Service> {
  return (key, { check, repeatable = true, ...own }) => {
    const { path, requestDeserialize, responseSerialize }: Generated = service[key];
    // The generated function passes its argument to `decode`, which also takes our strict reader.
    const decoder = { decode: requestDeserialize as (reader: unknown) => never };
    const decode = (message: Uint8Array): never => decodeRequest(decoder, message);
    const read = check === undefined ? decode : (message: Uint8Array) => check(decode(message));
    const encode = responseSerialize as (response: unknown) => Uint8Array;
    return leaderCalls({ read, encode, ...own }, path, forwarder, repeatable);
  };
}
