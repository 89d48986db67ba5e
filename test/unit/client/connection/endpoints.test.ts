// Which member a client calls next. No connection is opened.
import { describe, expect, it } from 'vitest';
import { Endpoints } from '../../../../src/client/connection/endpoints.ts';
import { NotLeaderError, UnavailableError } from '../../../../src/client/errors.ts';
import { withSubcode } from '../../../../src/domain/subcode.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const clock = new ManualClock();

function endpointsOf(...addresses: string[]): Endpoints {
  return new Endpoints(addresses, { tls: null, clock, connectMillis: Infinity, discover: true, useProxy: false });
}

/** The address of the next append after the current one failed. */
function afterFailure(endpoints: Endpoints, error: Error = new UnavailableError('UNAVAILABLE', 'gone')): string {
  endpoints.failed(endpoints.next('append'), error);
  return endpoints.next('append').address;
}

describe('a discovered member', () => {
  it.each([
    ['db.example:4000', ['[::]:4000']],
    ['db.example:4000', ['0.0.0.0:4000', '127.0.0.1:4000', 'localhost:4000']],
    // A tunnel to a server that listens on its own machine only.
    ['127.0.0.1:5000', ['127.0.0.1:4000']],
  ])('is not used when its address leads to another machine than for %s', (configured, reported) => {
    const endpoints = endpointsOf(configured);
    endpoints.learn(reported, endpoints.next('read'));
    expect(afterFailure(endpoints)).toBe(configured);
  });

  it.each([
    ['db-1.example:4000', 'db-2.example:4000'],
    ['127.0.0.1:4000', '127.0.0.1:4010'],
  ])('is used after %s failed', (configured, other) => {
    const endpoints = endpointsOf(configured);
    endpoints.learn([configured, other], endpoints.next('read'));
    expect(afterFailure(endpoints)).toBe(other);
  });

  it('is used by a client that calls its own machine localhost', () => {
    const endpoints = endpointsOf('localhost:4000');
    endpoints.learn(['127.0.0.1:4000', '127.0.0.1:4010'], endpoints.next('read'));
    expect(afterFailure(endpoints)).toBe('127.0.0.1:4010');
  });

  it('is tried again 10 s after it was unreachable, and outlasts an empty list', () => {
    const endpoints = endpointsOf('a:1');
    endpoints.learn(['a:1', 'b:1'], endpoints.next('read'));
    endpoints.learn([], endpoints.next('read'));
    expect(afterFailure(endpoints)).toBe('b:1');
    endpoints.unreachable(endpoints.next('append'), 'refused', new Error('refused'));
    clock.advance(9_999);
    expect(afterFailure(endpoints)).toBe('a:1');
    clock.advance(1);
    expect(afterFailure(endpoints)).toBe('b:1');
  });
});

describe('a redirect', () => {
  const to = (endpoint: string): Error => new NotLeaderError('not the leader', { leaderId: '1', endpoint });

  it('to a local address of another machine is not followed; a member must forward the append', () => {
    const endpoints = endpointsOf('db.example:4000');
    expect(endpoints.requiresLeader).toBe(true);
    expect(afterFailure(endpoints, to('[::]:4000'))).toBe('db.example:4000');
    expect(endpoints.requiresLeader).toBe(false);
  });

  it('leaves the configured address to try, if the leader cannot be reached', () => {
    const endpoints = endpointsOf('db-1.example:4000');
    expect(endpoints.isOnly(endpoints.next('append'))).toBe(true);
    expect(afterFailure(endpoints, to('db-2.example:4000'))).toBe('db-2.example:4000');
    expect(endpoints.isOnly(endpoints.next('append'))).toBe(false);
    expect(afterFailure(endpoints)).toBe('db-1.example:4000');
  });

  it.each([false, true])(
    'to a configured leader that fails leads to forwarding, unless it had answered: %s',
    (hasAnswered) => {
      const endpoints = endpointsOf('a:1', 'b:1');
      expect(afterFailure(endpoints, to('b:1'))).toBe('b:1');
      if (hasAnswered) endpoints.answered(endpoints.next('append'));
      expect(afterFailure(endpoints)).toBe('a:1');
      expect(endpoints.requiresLeader).toBe(hasAnswered);
    },
  );

  it('is followed on the same machine, and to another one', () => {
    expect(afterFailure(endpointsOf('127.0.0.1:4000'), to('127.0.0.1:4010'))).toBe('127.0.0.1:4010');
    expect(afterFailure(endpointsOf('127.0.0.1:4000'), to('db.example:4000'))).toBe('db.example:4000');
  });
});

it('avoids a member for longer each time that it fails again', () => {
  const endpoints = endpointsOf('a:1', 'b:1');
  const sick = endpoints.next('read');
  const isTried = (): boolean => [endpoints.next('read'), endpoints.next('read')].includes(sick);
  for (const seconds of [2, 4, 8, 16, 32, 32]) {
    endpoints.failed(sick, new UnavailableError('NOT_SERVING', 'stuck'));
    clock.advance(seconds * 1000 - 1);
    expect(isTried()).toBe(false);
    clock.advance(1);
    expect(isTried()).toBe(true);
  }
});

it.each([
  ['its subcode', withSubcode(new UnavailableError('NOT_SERVING', 'other words'), 'GROUP_CHANGED'), 'a:1'],
  ['nothing', new UnavailableError('NOT_SERVING', 'other words'), 'b:1'],
])('a client keeps its member only after a change of a consumer group, which it knows by %s', (_, error, address) => {
  expect(afterFailure(endpointsOf('a:1', 'b:1'), error)).toBe(address);
});
