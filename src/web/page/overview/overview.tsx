/**
 * The overview: problems first, then figures, members and the last hour.
 */
import type { VNode } from 'preact';
import { counted } from '../../../lib/text/quantities.ts';
import { HttpApiError, get } from '../core/api.ts';
import { age, grouped, size } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import type { ClusterStateJson, Group, Member, PeriodJson, Server } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import type { LoadState } from '../core/use-load.ts';
import { FirstAppend } from '../events/append.tsx';
import { CommandButton, CommandLine } from '../parts/copy.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Notice } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Badge, Facts, Text, Time } from '../parts/text.tsx';
import { Charts } from './charts.tsx';
import { groupProblems, problemsOf, projectionProblems } from './problems.ts';
import type { HealthProblem, ProjectionHealth, StoreHealth } from './problems.ts';

const POLL_MILLIS = 2_000;
/** Counting lags and reading metrics cost more. */
const SLOW_POLL_MILLIS = 15_000;
/** Users and the audit are events too, so a store with fewer than these may still be empty. */
const FEW_EVENTS = 1_000;
const LEADER_MILLIS = 3_000;
/** Claims end after this silence, which is before the frame reports that the member is gone. */
const SILENCE_MILLIS = 6_000;

type Checked = LoadState<HealthProblem[]>;

/** Shows the store's problems, figures, members and charts. */
export function Overview(): VNode {
  const { may } = useSession();
  const loaded = useLoad(loadHealth, null, POLL_MILLIS);
  const useProblems = (isAllowed: boolean, load: (signal: AbortSignal) => Promise<HealthProblem[]>): Checked =>
    useLoad(async (signal) => (isAllowed ? load(signal) : []), isAllowed, SLOW_POLL_MILLIS);
  const checks = {
    'consumer groups': useProblems(may('group-consume'), loadGroupProblems),
    'server projections': useProblems(may('projection-read'), async (signal) =>
      projectionProblems((await get<{ projections: ProjectionHealth[] }>('projections', {}, signal)).projections),
    ),
    'metrics of this member': useProblems(true, loadAlerts),
  };
  const isKnown = loaded.error === undefined;
  return (
    <>
      <Heading title="Overview">
        <CommandButton command={{ verb: 'cluster status' }} />
      </Heading>
      <Await on={loaded}>
        {(health) => (
          <>
            {isKnown ? (
              <Problems health={health} checks={checks} />
            ) : (
              <Notice tone="warning" title="The health of the store is unknown" />
            )}
            {isKnown && health.state.events < FEW_EVENTS && <Invitation events={health.state.events} />}
            {isKnown && <Figures {...health} />}
            <Members {...health} members={isKnown ? health.members : null} />
            {isKnown && <Restorable {...health} />}
            <Charts member={health.server.name} />
          </>
        )}
      </Await>
    </>
  );
}

async function loadGroupProblems(signal: AbortSignal): Promise<HealthProblem[]> {
  const groups: Group[] = [];
  for (;;) {
    const query = { pageSize: 1_000, after: groups.at(-1)?.name };
    const page = await get<{ groups: Group[]; more: boolean }>('groups', query, signal);
    groups.push(...page.groups);
    if (!page.more) return groupProblems(groups);
  }
}

async function loadAlerts(signal: AbortSignal): Promise<HealthProblem[]> {
  const { alerts } = await get<{ alerts: { name: string; text: string }[] }>('alerts', {}, signal);
  return alerts.map(({ name, text }) => ({
    tone: name === 'GraveyarDamagedData' ? 'bad' : 'warning',
    title: `The member that serves this page ${text}`,
    advice: `See ${name} in docs/operating/monitoring.md.`,
  }));
}

async function loadHealth(left: AbortSignal): Promise<StoreHealth> {
  const signal = AbortSignal.any([left, AbortSignal.timeout(SILENCE_MILLIS)]);
  const ofLeader = get<{ members: Member[] }>('cluster/members', { timeoutMillis: LEADER_MILLIS }, signal).catch(
    (error: unknown) => {
      if (error instanceof HttpApiError && error.status >= 500) return null;
      throw error;
    },
  );
  const [{ state }, server, listed] = await Promise.all([
    get<{ state: ClusterStateJson }>('cluster', {}, signal),
    get<Server>('server', {}, signal),
    ofLeader,
  ]);
  const hasLeader = listed?.members.some(({ role }) => role === 'leader') === true;
  return { state, server, members: hasLeader ? listed.members : null };
}

function Problems({ health, checks }: { health: StoreHealth; checks: Record<string, Checked> }): VNode {
  const { administrator } = useSession();
  const others = Object.entries(checks).flatMap(([subject, { value = [], error }]): HealthProblem[] =>
    error === undefined
      ? value
      : [{ tone: 'warning', title: `The state of the ${subject} is unknown`, advice: error.message }],
  );
  const problems = problemsOf(health, others);
  const count = health.members?.length ?? 0;
  const limits = [
    count > 1 && 'Damaged data, failing calls, the clock and the growth of the disk are checked only on this member.',
    !administrator && 'Consumer groups and server projections that you may not see are not checked.',
  ];
  return (
    <>
      {problems.length === 0 && Object.values(checks).every(({ value }) => value !== undefined) && (
        <Notice tone="good" title={count === 1 ? 'The server is healthy' : `All ${count} members are healthy`}>
          {limits.filter(Boolean).join(' ')}
        </Notice>
      )}
      {problems.map(({ tone, title, advice, command, link: to }) => (
        <Notice key={title} tone={tone} title={<Text of={title} />}>
          <Text of={advice} /> {to && <a href={link(to.view, { name: to.name })}>{to.text}</a>}
          {command && <CommandLine command={command} />}
        </Notice>
      ))}
    </>
  );
}

function Figures({ state: { events, term, archive }, members, server }: StoreHealth): VNode {
  const leader = members?.find(({ role }) => role === 'leader');
  const waited = archive?.oldestUnarchivedMillis ?? 0;
  const archived = waited < 10_000 ? 'Up to date' : `${age(waited)} behind`;
  return (
    <Facts
      as="tiles"
      of={[
        ['Events', grouped(events), 'appended so far'],
        ['Leader', <Text of={leader?.name ?? 'None'} />, `term ${grouped(term)}`],
        archive
          ? ['Archive', archive.error === '' ? archived : 'Failing', <Text of={archive.target} />]
          : ['Archive', 'Off', 'set --archive-to for backups'],
        ['Version', server.version, `up for ${age(Date.parse(server.now) - Date.parse(server.startedAt))}`],
      ]}
    />
  );
}

function Restorable({ state: { archive } }: StoreHealth): VNode | null {
  if (archive === undefined) return null;
  const { restorable, lost } = archive;
  const timeOf = (micros: number): VNode => <Time of={new Date(micros / 1000).toISOString()} />;
  if (restorable === undefined)
    return <Notice tone="warning" title="The archive has no point in time to restore to yet" />;
  return (
    <Table<PeriodJson>
      label="Archive"
      rows={[restorable, ...lost]}
      keyOf={({ from, to }) => `${from} ${to}`}
      columns={[
        [
          'Archive',
          (moments) =>
            moments === restorable ? (
              <Badge tone="good">restorable</Badge>
            ) : (
              <Badge tone="warning">not restorable</Badge>
            ),
          'lead',
        ],
        ['From', ({ from }) => timeOf(from)],
        ['To', ({ to }) => timeOf(to)],
      ]}
    />
  );
}

function Members({ state, members }: StoreHealth): VNode | null {
  const last = members?.find(({ role }) => role === 'leader')?.matchIndex;
  const rows = members ?? state.members;
  if (rows.length === 0) return null;
  const lag = ({ matchIndex }: Member): string => {
    if (last === undefined) return '–';
    return matchIndex === undefined ? 'unknown' : counted(Math.max(0, last - matchIndex), 'entry', 'entries');
  };
  const follower = state.sharesDatabase === true ? 'server' : 'voter';
  return (
    <Table
      label="Members"
      rows={rows}
      keyOf={({ id }) => id}
      columns={[
        [
          'Member',
          ({ id, name }) => [<Text of={name} />, id === state.memberId && <span class="note"> serves this page</span>],
          'lead',
        ],
        ['State', (member) => (members === null ? <Badge>unknown</Badge> : <MemberState {...member} />)],
        ['Role', ({ role }) => (role === 'voter' || (members === null && role === 'leader') ? follower : role)],
        ['Address', ({ clientAddress }) => <Text of={clientAddress} />],
        ['Lag', lag, 'number'],
        ['Disk free', ({ disk }) => (disk ? size(disk.freeBytes) : '–'), 'number'],
        ['Version', ({ version }) => <Text of={version ?? '–'} />],
      ]}
    />
  );
}

function MemberState({ quarantine, active, caughtUp, disk }: Member): VNode {
  if (quarantine !== '') return <Badge tone="bad">quarantined</Badge>;
  if (active === false) return <Badge tone="bad">down</Badge>;
  if (disk !== undefined && disk.level !== 'ample') return <Badge tone="bad">disk full</Badge>;
  return caughtUp === false ? <Badge tone="warning">behind</Badge> : <Badge tone="good">healthy</Badge>;
}

function Invitation({ events }: { events: number }): VNode | null {
  const { administrator } = useSession();
  const hasNoStreams = async (signal: AbortSignal): Promise<boolean> =>
    administrator && (await get<{ streams: unknown[] }>('streams', { pageSize: 1 }, signal)).streams.length === 0;
  const { value } = useLoad(hasNoStreams, events);
  return events === 0 || value === true ? <FirstAppend title="The store is empty" /> : null;
}
