// The positions that a subscription reports do not reveal hidden events that match its filter.
import { expect, it, onTestFinished } from 'vitest';
import type { Filter } from '../../../../src/domain/query/filter.ts';
import type { SubscriptionMessage } from '../../../../src/pipeline/event-pipeline.ts';
import { BEGINNING, SubscriptionScene } from '../../../support/pipeline/subscription-scene.ts';

const visibility = { hidden: (ids: () => Iterable<string>) => new Set([...ids()].filter((id) => id !== 'own')) };
const ofTypes = (...types: string[]): Filter => ({ kind: 'query', query: { items: [{ types, tags: [] }] } });

async function open(filter: Filter) {
  const scene = await SubscriptionScene.create();
  onTestFinished(() => scene.stop());
  const subscriptions = scene.open({ checkpointPositions: 2, queueAppendsMax: 4 });
  const target = { kind: 'all', filter, start: BEGINNING, visibility } as const;
  const messages = subscriptions.subscribe(target, new AbortController().signal)[Symbol.asyncIterator]();
  const until = async (kind: SubscriptionMessage['kind']): Promise<string[]> => {
    const { value } = (await messages.next()) as IteratorYieldResult<SubscriptionMessage>;
    const text = 'position' in value ? `${value.kind} ${String(value.position)}` : value.kind;
    return [text, ...(value.kind === kind ? [] : await until(kind))];
  };
  const writeSecret = async (): Promise<void> => {
    await scene.write('other', 3);
    await scene.write('secret', 1, 'secret');
    await scene.write('other', 3);
  };
  return { scene, until, writeSecret };
}

it.each<Filter>([
  ofTypes('secret'),
  { kind: 'stream-prefix', prefix: 'secret' },
  { kind: 'type-prefix', prefix: 'secret' },
])('no checkpoint of a catch-up has the position of a hidden match: $kind', async (filter) => {
  const { until, writeSecret } = await open(filter);
  await writeSecret();
  expect(await until('caught-up')).toEqual(['confirmed', 'caught-up 6']);
});

it('a catch-up that reads all events has checkpoints among hidden ones', async () => {
  const { until, writeSecret } = await open({ kind: 'type-regex', pattern: 'secret' });
  await writeSecret();
  expect(await until('caught-up')).toEqual(['confirmed', 'checkpoint 6', 'caught-up 6']);
});

it('falling behind does not reveal the position of a hidden match', async () => {
  const { scene, until, writeSecret } = await open(ofTypes('secret', 'mine'));
  await until('caught-up');
  await writeSecret();
  for (let n = 0; n < 5; n++) await scene.write('own', 1, 'mine');
  expect(await until('fell-behind')).toEqual(['fell-behind null']);
});
