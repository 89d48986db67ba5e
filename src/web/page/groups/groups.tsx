/**
 * The list of consumer groups, and the words for their state.
 */
import type { VNode } from 'preact';
import { get } from '../core/api.ts';
import { age, grouped } from '../core/format.ts';
import { conditionsOf, useSession } from '../core/rights.ts';
import { here, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { Group } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { isBehind, isUnattended } from '../overview/problems.ts';
import { CommandButton, CommandLine } from '../parts/copy.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { PagerBelow, Table } from '../parts/table.tsx';
import { Badge, Text } from '../parts/text.tsx';
import { NewGroup } from './group-form.tsx';

const POLL_MILLIS = 2_000;

/** Lists the consumer groups. */
export function Groups({ params }: PageRoute): VNode {
  const { may, administrator } = useSession();
  const after = params.get('after');
  const loaded = useLoad(
    (signal) => get<{ groups: Group[]; more: boolean }>('groups', { after }, signal),
    after,
    POLL_MILLIS,
  );
  return (
    <>
      <Heading title="Consumer groups">
        <CommandButton command={{ verb: 'groups list' }} />
        {may('group-admin') && <NewGroup />}
      </Heading>
      <Await on={loaded}>
        {({ groups, more }) => (
          <>
            {groups.length === 0 ? (
              <Empty title={`There are no consumer groups${administrator ? '' : ' that you may see'}`}>
                {!administrator && <p>Seeing one needs the actions read and group-consume on all its streams.</p>}
                <p>A consumer group shares events among its consumers, and parks those that keep failing.</p>
                {may('group-admin') && (
                  <CommandLine
                    command={{ verb: 'groups create', name: 'billing', flags: { 'stream-prefix': 'orders-' } }}
                  />
                )}
              </Empty>
            ) : (
              <Table
                label="Consumer groups"
                rows={groups}
                keyOf={({ name }) => name}
                columns={[
                  [
                    'Name',
                    ({ name }) => (
                      <a href={link('group', { name })}>
                        <Text of={name} />
                      </a>
                    ),
                    'lead',
                  ],
                  ['State', (group) => <GroupState group={group} />],
                  ['Events', (group) => <Text of={sourceText(group)} />],
                  ['Consumers', ({ consumers }) => grouped(consumers.length), 'number'],
                  ['Lag', lagText, 'number'],
                  ['Oldest waiting', oldestText, 'number'],
                  [
                    'Parked',
                    ({ parked }) => (parked === 0 ? '0' : <Badge tone="warning">{grouped(parked)}</Badge>),
                    'number',
                  ],
                ]}
              />
            )}
            <PagerBelow
              rows={groups.length}
              isOnly
              to={{
                First: after !== null && here({ after: null }),
                Next: more && here({ after: groups.at(-1)?.name }),
              }}
            />
          </>
        )}
      </Await>
    </>
  );
}

/** Returns the number of events that wait. */
export function lagText({ lagEvents, lagIsUpperBound }: Group): string {
  return `${lagIsUpperBound ? 'at most ' : ''}${grouped(lagEvents)}`;
}

function oldestText({ lagMillis, nextDueTime }: Group): string {
  if (lagMillis > 0) return age(lagMillis);
  return nextDueTime === undefined ? '–' : 'not due yet';
}

/** Which events a consumer group delivers. */
export function sourceText({ source: { streamId, all } }: Group): string {
  const { streamPrefix, typePrefix, streamRegex, typeRegex, query } = conditionsOf(all?.filter);
  const items = query?.items.map(({ types, tags }) => [...types, ...tags.map((tag) => `#${tag}`)].join(' '));
  const kinds = [
    streamId && `stream ${streamId}`,
    streamPrefix && `streams ${streamPrefix}*`,
    typePrefix && `types ${typePrefix}*`,
    streamRegex && `streams /${streamRegex}/`,
    typeRegex && `types /${typeRegex}/`,
    items?.join(' or '),
  ];
  return kinds.filter(Boolean).join(': ') || 'all';
}

function GroupState({ group }: { group: Group }): VNode {
  const { stall, consumers, webhook } = group;
  if (group.stopped === true) return <Badge tone="warning">stopped</Badge>;
  if (stall !== undefined) return <Badge tone="bad">stalled</Badge>;
  if (group.sourceWarning !== undefined) return <Badge tone="warning">check its stream</Badge>;
  if (isUnattended(group)) return <Badge tone="warning">needs a consumer</Badge>;
  if (isBehind(group)) return <Badge tone="warning">behind</Badge>;
  if (webhook !== undefined && consumers.length > 0) return <Badge tone="good">pushing</Badge>;
  return consumers.length === 0 ? <Badge>no consumers</Badge> : <Badge tone="good">running</Badge>;
}
