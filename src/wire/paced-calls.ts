/**
 * Holds back a burst of calls on one connection. Node's HTTP/2 closes a client's
 * connection on which 5,000 frames wait to be sent, and each new call is such a frame.
 *
 * Invariant: no call is refused. One that waits keeps its deadline, and can be cancelled.
 */
import { CallCredentials, Metadata } from '@grpc/grpc-js';
import type { CallInvocationTransformer } from '@grpc/grpc-js';
import { ConcurrencyLimit } from '../lib/flow/concurrency-limit.ts';

/** Further calls are sent when earlier ones have got their first answer. */
export const UNANSWERED_CALLS_MAX = 2_000;

/** Returns the transformer for all calls of one connection. */
export function paceCalls(): CallInvocationTransformer {
  const unanswered = new ConcurrencyLimit(UNANSWERED_CALLS_MAX);
  return (properties) => {
    const { call, callOptions, methodDefinition } = properties;
    // An idle session has no answer for as long as it likes, and must not hold up other calls.
    if (methodDefinition.requestStream) return properties;
    const answered = new Promise((resolve) => call.once('metadata', resolve).once('status', resolve));
    if (unanswered.hasRoom) {
      void unanswered.run(() => answered);
      return properties;
    }
    const turn = new Promise<void>((begin) => {
      void unanswered.run(() => {
        begin();
        return answered;
      });
    });
    // grpc-js waits for a call's credentials just before it sends the call.
    const credentials = CallCredentials.createFromMetadataGenerator((_, send) => {
      void turn.then(() => send(null, new Metadata()));
    });
    return { ...properties, callOptions: { ...callOptions, credentials } };
  };
}
