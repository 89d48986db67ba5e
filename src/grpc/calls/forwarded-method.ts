/**
 * Methods that only the leader may answer. This member runs them if it leads; otherwise it forwards
 * the request without decoding it.
 */
import { isStoreError } from '../../domain/errors.ts';
import type { Forwarder } from './forwarder.ts';
import type { ServedCall } from './identified-call.ts';
import { runMethod, unary } from './unary-call.ts';
import type { CallFactory, UnaryMethod } from './unary-call.ts';

/**
 * Creates the calls of `definition`, the method at `path`, which only the leader may answer.
 * `forwarder` null: this server answers all of them. `repeatable`: whether the request may be sent
 * again when its outcome is unknown.
 */
export function leaderCalls<Request, Response>(
  definition: UnaryMethod<Request, Response>,
  path: string,
  forwarder: Forwarder | null,
  repeatable: boolean,
): CallFactory {
  return forwarder === null ? unary(definition) : unary(forwardedMethod(definition, path, forwarder, repeatable));
}

function forwardedMethod<Request, Response>(
  definition: UnaryMethod<Request, Response>,
  path: string,
  forwarder: Forwarder,
  repeatable: boolean,
): UnaryMethod<Uint8Array, Uint8Array> {
  const answer = async (message: Uint8Array, signal: AbortSignal, facts: ServedCall): Promise<Uint8Array> => {
    return definition.encode(await runMethod(definition, message, signal, facts));
  };
  const forward = (message: Uint8Array, signal: AbortSignal, facts: ServedCall): Promise<Uint8Array> => {
    // The leader decodes the request again. Only administrative methods have a target.
    if (facts.admitted !== null && definition.target !== undefined) {
      facts.target = definition.target(definition.read(message));
    }
    const local = (): Promise<Uint8Array> => answer(message, signal, facts);
    return forwarder.forward({ path, message, facts, repeatable, local }, signal);
  };
  return {
    read: (message) => message,
    run: (message, signal, facts) => {
      if (!forwarder.leads) return forward(message, signal, facts);
      // Nearly every call takes this path, so it creates as few promises as possible.
      return runMethod(definition, message, signal, facts).then(definition.encode, (error: unknown) => {
        // This member has just lost leadership, and nothing was done.
        if (isStoreError(error) && error.is('NOT_LEADER')) return forward(message, signal, facts);
        throw error;
      });
    },
    encode: (message) => message,
  };
}
