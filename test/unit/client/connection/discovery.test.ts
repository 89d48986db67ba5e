// When a client lists the members. No connection is opened.
import { expect, it } from 'vitest';
import { MemberDiscovery } from '../../../../src/client/connection/members/discovery.ts';
import type { DiscoveryOutcome } from '../../../../src/client/connection/members/discovery.ts';
import { Connection } from '../../../../src/wire/connection.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('lists without further calls, sooner after a failure, and after a lost connection only when answered', async () => {
  const clock = new ManualClock();
  const member = (host: string): Connection =>
    new Connection({ host, port: 1 }, { tls: null, clock, channel: {}, proxy: null });
  const outcomes: DiscoveryOutcome[] = ['incomplete', 'incomplete', 'complete', 'impossible'];
  const listings: string[] = [];
  const discovery = new MemberDiscovery(clock, ({ address }) => {
    listings.push(`${address} at ${clock.monotonicMillis()}`);
    return Promise.resolve(outcomes.shift() ?? 'complete');
  });
  const advanceTo = async (millis: number): Promise<void> => {
    while (clock.monotonicMillis() < millis) {
      clock.advance(100);
      await Promise.resolve();
    }
  };
  discovery.answered(member('a'));
  await advanceTo(2_000);
  discovery.answered(member('b'));
  await advanceTo(200_000);
  discovery.answered(member('c'));
  await advanceTo(201_000);
  expect(listings).toEqual(['a:1 at 100', 'a:1 at 1100', 'b:1 at 3100', 'b:1 at 63100', 'c:1 at 200100']);
});
