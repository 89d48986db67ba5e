/**
 * Faults in how the SDK matches answers with appends, caught by random runs against a model of the
 * server, and in its connections.
 */
import type { PlantedFault } from '../fault.ts';

export const CLIENT_FAULTS: readonly PlantedFault[] = [
  {
    name: 'answers-taken-in-order',
    mistake: 'an answer of a shared call settles the oldest append, not the one with its correlation id',
    find: 'const request = this.#requests.sent(correlationId);',
    replace: 'const request = this.#requests.oldest;',
    caughtBy: { scenario: 'appends that share a call are independent' },
  },
  {
    name: 'unknown-outcome-retried-last',
    mistake: 'after a reconnection, a session sends the append with the unknown outcome behind the later ones',
    find: 'if (error instanceof UnavailableError) {',
    replace: `if (error instanceof UnavailableError) {
        this.#queue.remove(pending);
        this.#queue.add({ ...pending, correlationId: this.#queue.nextId });`,
    caughtBy: { scenario: 'a session keeps its order over broken calls' },
  },
  {
    name: 'failure-shared-with-neighbours',
    mistake: 'a rejected append ends the call that it shares with others',
    find: 'request.reject(serviceError(code, message, status));',
    replace: `const error = serviceError(code, message, status);
      request.reject(error);
      this.#ended(error);`,
    caughtBy: { scenario: 'appends that share a call are independent' },
  },
  {
    name: 'sockets-share-a-signal',
    mistake: 'all sockets of a connection get the same signal, whose listeners keep them in memory',
    find: 'signal: socket.signal',
    replace: 'signal: (this.shared ??= new AbortController()).signal',
    caughtBy: { scenario: 'failed connections are freed' },
  },
  {
    name: 'errors-of-another-copy',
    mistake: 'an error of another copy of the SDK is no instance of its class',
    find: 'Symbol.for(`graveyar.${key}`)',
    replace: 'Symbol(key)',
    caughtBy: { file: 'contract/client/second-copy.test.ts', test: 'in both copies' },
  },
  {
    name: 'closed-write-counts-as-refused',
    mistake: 'a write that was sent before close() is reported as not done',
    find: "if (failure.code === 'CLOSED') {",
    replace: 'if (false) {',
    caughtBy: { file: 'contract/client/retries.test.ts', test: 'tells which were sent' },
  },
  {
    name: 'dead-connection-used-again',
    mistake: 'a connection that died with another one gets the next call',
    find: 'if (brokeAt - this.#heardAt < this.#pingMillis(this.#keepaliveMultiplier)) return;',
    replace: 'return;',
    caughtBy: { file: 'integration/wire/connection.test.ts', test: 'when another one broke' },
  },
  {
    name: 'erased-state-stays-cached',
    mistake: 'a cached state outlives an erasure by its own client',
    find: 'isOutdated: this.#removals.watch(streamId),',
    replace: 'isOutdated: () => false,',
    caughtBy: { file: 'contract/client/typed/kept-states.slow.test.ts', test: 'erased during the command' },
  },
];
