/**
 * The list of server projections.
 */
import type { VNode } from 'preact';
import type { ServerProjection, ServerProjectionStatus } from '../../../domain/server-projection.ts';
import { get } from '../core/api.ts';
import { age, grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { CommandButton, CommandLine } from '../parts/copy.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Badge, Text } from '../parts/text.tsx';
import type { Tone } from '../parts/text.tsx';

/** The HTTP API leaves out what is null. */
export interface Projection extends Omit<Required<ServerProjection>, 'error' | 'fault' | 'position'> {
  readonly error?: string;
  readonly fault?: {
    readonly position: number;
    readonly streamId: string;
    readonly revision: number;
    readonly line?: number;
  };
  readonly position?: number;
}

export const POLL_MILLIS = 2_000;

const TONES: Record<ServerProjectionStatus, Tone> = {
  running: 'good',
  stopped: 'plain',
  faulted: 'bad',
  blocked: 'bad',
  resetting: 'warning',
  deleting: 'warning',
};

/** Lists the projections that the user may read. */
export function Projections(): VNode {
  const { may, administrator } = useSession();
  const loaded = useLoad((signal) => get<{ projections: Projection[] }>('projections', {}, signal), null, POLL_MILLIS);
  return (
    <>
      <Heading title="Server projections">
        <CommandButton command={{ verb: 'projections list' }} />
        {may('projection-admin') && (
          <a class="button" href={link('projection')}>
            New projection
          </a>
        )}
      </Heading>
      <Await on={loaded}>
        {({ projections }) =>
          projections.length === 0 ? (
            <Empty title={`There are no server projections${administrator ? '' : ' that you may see'}`}>
              <p>A server projection runs your script over the events, and keeps its result up to date.</p>
              {may('projection-admin') && <CommandLine command={{ verb: 'projections create totals totals.js' }} />}
            </Empty>
          ) : (
            <Table
              label="Server projections"
              rows={projections}
              keyOf={({ name }) => name}
              columns={[
                [
                  'Name',
                  ({ name }) => (
                    <a href={link('projection', { name })}>
                      <Text of={name} />
                    </a>
                  ),
                  'lead',
                ],
                ['Status', ({ status }) => <Badge tone={TONES[status]}>{status}</Badge>],
                ['Handled', ({ handledEvents }) => grouped(handledEvents), 'number'],
                ['Lag', ({ lagPositions }) => grouped(lagPositions), 'number'],
                [
                  'Oldest waiting',
                  ({ lagPositions, lagMillis }) => (lagPositions === 0 ? '–' : age(lagMillis)),
                  'number',
                ],
                ['Error or warning', ({ error, warnings }) => <Text of={error ?? warnings[0] ?? '–'} />],
              ]}
            />
          )
        }
      </Await>
    </>
  );
}
