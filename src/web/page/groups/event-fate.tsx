/**
 * What has become of one event in each consumer group, with the replay of a parked event.
 */
import type { VNode } from 'preact';
import { counted } from '../../../lib/text/quantities.ts';
import { get, send } from '../core/api.ts';
import { refresh } from '../core/refresh.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import type { Group, StoredEvent } from '../core/shapes.ts';
import { useFeed, useLoad } from '../core/use-load.ts';
import { Form } from '../parts/form.tsx';
import { Await } from '../parts/states.tsx';
import { Badge, Text, Time } from '../parts/text.tsx';
import { sleep } from '../time.ts';

/**
 * An event that is pending in no consumer group is polled less often. Its state rarely changes, and
 * each poll makes the leader read lists of parked events.
 */
const POLL_MILLIS = { pending: 1_000, settled: 10_000 };
const SHOWN_MAX = 50;

/** The word, the tone and the usual explanation of each state. The most urgent state is first. */
const STATES = {
  parked: ['parked', 'bad', 'the consumer gave no reason'],
  waiting: ['waiting', 'warning', 'it waits for its turn'],
  'in-flight': ['in flight', 'warning', 'a consumer is working on it'],
  unknown: ['unknown', 'plain', ''],
  handled: ['settled', 'plain', 'acknowledged, skipped or discarded: the store does not record which'],
  skipped: ['skipped', 'plain', 'a seek has set the consumer group past this event'],
  'before-start': ['not delivered', 'plain', 'the consumer group starts after this event'],
  'not-selected': ['not delivered', 'plain', 'the consumer group reads other events'],
} as const;
const ORDER = Object.keys(STATES);

interface Fate {
  readonly group: string;
  readonly state: keyof typeof STATES;
  readonly reason: string;
  readonly attempts: number;
  readonly parkedId?: number;
  readonly parkedAt?: string;
}

type EventKey = Pick<StoredEvent, 'streamId' | 'revision'>;

/** Shows the fates of an event, or nothing to a user who may see no consumer groups. */
export function EventFate({ event: { streamId, revision } }: { event: EventKey }): VNode | null {
  // With the key, the fates of the previous event are never shown for this one.
  return useSession().may('group-consume') ? (
    <Fates key={`${revision} ${streamId}`} {...{ streamId, revision }} />
  ) : null;
}

function Fates({ streamId, revision }: EventKey): VNode {
  const loaded = useFeed<Fate[]>(async (signal, show) => {
    for (;;) {
      const fates = await loadFates({ streamId, revision }, signal);
      show(fates);
      const isPending = fates.some(({ state }) => state === 'waiting' || state === 'in-flight');
      await sleep(POLL_MILLIS[isPending ? 'pending' : 'settled'], signal);
    }
  }, null);
  return (
    <section class="card fates">
      <h3>Consumer groups</h3>
      <Await on={loaded}>
        {(fates) => {
          const { own = [], others = [] } = Object.groupBy(fates, ({ state, reason }) =>
            state === 'not-selected' && reason === '' ? 'others' : 'own',
          );
          return (
            <>
              {own.length === 0 && <p class="note">No consumer group that you may see reads this event.</p>}
              {own.length > 0 && <FateList label="Consumer groups" fates={own} />}
              {others.length > 0 && (
                <details>
                  <summary class="note">{counted(others.length, 'consumer group')} with other events</summary>
                  <FateList label="Not delivered" fates={others} />
                </details>
              )}
            </>
          );
        }}
      </Await>
    </section>
  );
}

async function loadFates(event: EventKey, signal: AbortSignal): Promise<Fate[]> {
  const fates: Fate[] = [];
  for (;;) {
    const query = { ...event, pageSize: 1_000, after: fates.at(-1)?.group };
    const page = await get<{ fates: Fate[]; more: boolean }>('streams/-/events/-/fates', query, signal);
    fates.push(...page.fates);
    if (!page.more) return fates.sort((one, other) => ORDER.indexOf(one.state) - ORDER.indexOf(other.state));
  }
}

function FateList({ label, fates }: { label: string; fates: readonly Fate[] }): VNode {
  return (
    <ul aria-label={label}>
      {fates.slice(0, SHOWN_MAX).map((fate) => (
        <FateItem key={fate.group} {...fate} />
      ))}
      {fates.length > SHOWN_MAX && <li class="note">and {counted(fates.length - SHOWN_MAX, 'other')}</li>}
    </ul>
  );
}

function FateItem({ group, state, reason, attempts, parkedId, parkedAt }: Fate): VNode {
  const isRetry = state === 'waiting' && attempts > 0;
  const [word, tone, usual] = isRetry
    ? (['retrying', 'warning', 'it will be delivered again'] as const)
    : STATES[state];
  return (
    <li>
      <div>
        <a href={link('group', { name: group })}>
          <Text of={group} />
        </a>{' '}
        <Badge tone={tone}>{word}</Badge>{' '}
        <span class="note">
          {attempts > 0 && counted(attempts, 'attempt')} {parkedAt !== undefined && ['· ', <Time of={parkedAt} />]}
        </span>
        <p class={state === 'parked' ? '' : 'note'}>
          <Text of={reason || usual} />
        </p>
      </div>
      {parkedId !== undefined && <Replay name={group} id={parkedId} />}
    </li>
  );
}

function Replay({ name, id }: { name: string; id: number }): VNode | null {
  const { mayChange } = useSession();
  const { value } = useLoad((signal) => get<{ group: Group }>('groups/-', { name }, signal), name);
  const submit = async (): Promise<void> => {
    await send('POST', 'groups/-/parked/replay', { group: name }, { selection: { ids: [id] } }).finally(refresh);
  };
  return value && mayChange(value.group) ? <Form submit={submit} button="Replay" /> : null;
}
