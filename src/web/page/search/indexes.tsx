/**
 * The indexes of the member that serves the page.
 */
import type { VNode } from 'preact';
import { describeIndex, describeSize, describeState } from '../../../domain/query/index-definition.ts';
import type { IndexList } from '../../../domain/query/index-definition.ts';
import { get } from '../core/api.ts';
import { grouped, size } from '../core/format.ts';
import { useLoad } from '../core/use-load.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Badge, Text } from '../parts/text.tsx';

const POLL_MILLIS = 2_000;
const TONES = { off: 'plain', building: 'warning', paused: 'bad', ready: 'good' } as const;

/** Lists the indexes with their size and progress. */
export function Indexes(): VNode {
  const loaded = useLoad((signal) => get<IndexList>('indexes', {}, signal), null, POLL_MILLIS);
  return (
    <>
      <Heading title="Indexes">
        <CommandButton command={{ verb: 'indexes list' }} />
      </Heading>
      <Await on={loaded}>
        {({ indexes, member, end }) => (
          <>
            <Table
              label="Indexes"
              rows={indexes}
              keyOf={({ name }) => name}
              columns={[
                ['Name', ({ name }) => name, 'lead'],
                // The HTTP API leaves out what is null.
                ['Values', (one) => <Text of={describeIndex({ ...one, types: one.types ?? null })} />],
                [
                  'State',
                  (one) => (
                    <>
                      <Badge tone={TONES[one.state]}>{describeState({ ...one, reason: '' }, end)}</Badge>
                      {one.reason && ` ${one.reason}`}
                    </>
                  ),
                ],
                ['Entries', ({ entries }) => grouped(entries), 'number'],
                ['Size', (one) => describeSize(one, size), 'number'],
              ]}
            />
            <p class="note">
              These are the indexes as <Text of={member} /> has them.
            </p>
          </>
        )}
      </Await>
    </>
  );
}
