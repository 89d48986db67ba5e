/**
 * The server projections of a chaos run. They count, link and emit, and must end with what a plain
 * fold of the final log gives. Their output goes to streams that the checker leaves out.
 */
import { isDeepStrictEqual } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import type { LogEvent } from '../../support/history/history.ts';
import { texts } from '../../support/projections/scripts.ts';

const COUNT = '$init: () => ({ n: 0 })';
/** `follow` reads the links of `emit`, so it comes later. */
const SCRIPTS = {
  count: `fromCategory('busy').foreachStream().when({ ${COUNT}, tested(s) { s.n++ } }).outputState()`,
  emit: `fromCategory('busy').when({ ${COUNT}, tested(s, e) {
    emit('life-emitted-' + (s.n % 3), 'Counted', { n: s.n++, stream: e.streamId });
    linkTo('life-links', e);
  } })`,
  follow: `fromStream('life-links').partitionBy((e) => e.streamId).when({ ${COUNT}, tested(s) { s.n++ } })`,
};
const CATCH_UP_MILLIS = 120_000;

export async function createProjections(addresses: readonly string[]): Promise<void> {
  using client = new GraveyarClient(addresses, { deadlineMillis: CATCH_UP_MILLIS });
  for (const [name, script] of Object.entries(SCRIPTS))
    await client.serverProjections.create(name, script, { emit: true });
}

/** Resolves when no event waits for any projection. */
export async function untilProjected(addresses: readonly string[]): Promise<void> {
  using client = new GraveyarClient(addresses, { deadlineMillis: CATCH_UP_MILLIS });
  for (const name of Object.keys(SCRIPTS)) {
    const isDone = async (): Promise<boolean> => (await client.serverProjections.get(name)).lagPositions === 0;
    await eventually(`the projection ${name}`, isDone, CATCH_UP_MILLIS);
  }
}

/** Returns how the states and the output differ from a fold of the log. */
export async function judgeProjections(addresses: readonly string[], log: readonly LogEvent[]): Promise<string[]> {
  await untilProjected(addresses);
  using client = new GraveyarClient(addresses, { deadlineMillis: CATCH_UP_MILLIS });
  const events = log.filter(({ stream }) => stream.startsWith('busy-'));
  const found = events.length === 0 ? ['they had no event'] : [];
  const compare = (what: string, actual: readonly unknown[], expected: readonly unknown[]): void => {
    const at = [...expected, undefined].findIndex((one, index) => !isDeepStrictEqual(actual[index], one));
    if (at >= 0) found.push(`${what} has ${JSON.stringify(actual[at])} at ${at}, not ${JSON.stringify(expected[at])}`);
  };
  const expectStream = async (prefix: string, expected: readonly string[]): Promise<void> => {
    compare(prefix, await texts(client, prefix), expected);
  };
  await expectStream(
    'life-emitted-',
    events.map(({ stream }, n) => JSON.stringify({ n, stream })),
  );
  await expectStream(
    'life-links',
    events.map(({ stream, revision }) => `${revision}@${stream}`),
  );
  for (const [partition, own] of Map.groupBy(events, ({ stream }) => stream)) {
    await expectStream(
      `$projections-count-${partition}-result`,
      own.map((_, n) => `{"n":${n + 1}}`),
    );
    for (const name of ['count', 'follow']) {
      const { state } = await client.serverProjections.state(name, { partition });
      compare(`the state of ${partition} in ${name}`, [state], [{ n: own.length }]);
    }
  }
  return found.map((text) => `projections: ${text}`);
}
