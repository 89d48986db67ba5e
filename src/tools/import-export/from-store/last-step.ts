/**
 * The work of an import that falls into the downtime: metadata, deletions and the take-over.
 */
import { isParkedStream } from '../../../domain/consumer-group.ts';
import { commonLists } from '../../../domain/removal/acl-lists.ts';
import { decodeErasure, ERASURES_STREAM } from '../../../domain/removal/erasure.ts';
import { stopIfInterrupted } from '../../../runtime/exit/failure.ts';
import { originOf } from '../../../jobs/projections/erasing/clearing.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { isKnown } from '../source/source-store.ts';
import { ImportFindings } from './findings.ts';
import { fitName } from './fit-event.ts';
import type { MoveContext } from './move.ts';
import { MovedRights } from './rights/moved-rights.ts';
import { settleStreams, unlessHidden } from './settle-streams.ts';
import type { SettledStreams } from './settle-streams.ts';
import { planStream } from './stream-plan.ts';
import type { SourceFollower } from './source-follower.ts';
import type { TakeOverContext } from './take-over/context.ts';
import { lacksOutput } from './take-over/output-tags.ts';
import { takeOverProjections } from './take-over/projections.ts';
import type { ImportedProjection } from './take-over/projections.ts';
import { existing } from './take-over/subscription-start.ts';
import { takeOverSubscriptions } from './take-over/subscriptions.ts';
import { aclNamesOf } from './take-over/users.ts';

export interface LastStep extends Readonly<SettledStreams> {
  /** The numbers of users and persistent subscriptions in the source. */
  readonly users: number;
  readonly subscriptions: number;
  readonly projections: readonly ImportedProjection[];
  /** How long the step took. A dry run estimates it. */
  readonly lastStepSeconds: number;
  readonly findings: ImportFindings;
}

/**
 * The factor by which a real last step is estimated to be slower than a dry run, which makes no
 * calls to the target.
 */
const REAL_TO_DRY = 2;

/** The result of an import that leaves the last step to a later one. */
export function skippedStep(): LastStep {
  const settled = { streams: 0, differences: 0, renumbered: [] };
  return {
    ...settled,
    users: 0,
    subscriptions: 0,
    projections: [],
    lastStepSeconds: 0,
    findings: new ImportFindings(),
  };
}

/** Safe to repeat. The follower must have saved its checkpoint. */
export async function lastStep(
  move: MoveContext,
  { isInUse, checkpoint }: SourceFollower,
  { setsMetadata }: { readonly setsMetadata: boolean },
): Promise<LastStep> {
  const { client, record, ledger, exclude, takeOver, dryRun, clock } = move;
  const startedAt = clock.monotonicMillis();
  const findings = new ImportFindings();
  const finished = record.checkpoint?.finished;
  let items = 0;
  // A repetition must not bring back what the users of this store have deleted.
  const isOver = isInUse && !setsMetadata && finished?.tookOver === true;
  if (isOver)
    findings.needsAttention(
      'in-use',
      'the take-over is complete and this store is in use, so this run changes nothing',
    );
  const context: TakeOverContext = {
    client,
    source: withUserPositions(move),
    output: lacksOutput(checkpoint) ? undefined : checkpoint.output,
    dryRun: dryRun || isOver,
    isInUse,
    tookOverAt: finished?.tookOver === true ? finished.at : null,
    places: record,
    takesOver: takeOver,
    findings,
    streams: (prefix) => ledger.entries('system', prefix),
    streamName: (name) => (exclude.has(name) ? null : fitName(name)),
    copyMetadata: async (last) => {
      const { metadata } = await planStream({ ...move, aclNames, findings, rights }, last.streamId, last);
      if (metadata === null || dryRun) return;
      // The users of this store may have restricted the stream.
      const own = isInUse ? (await client.streamMetadata(last.streamId)).metadata.acl : undefined;
      await client.setStreamMetadata(last.streamId, { ...metadata, acl: commonLists(own, metadata.acl) });
    },
    progress: () => {
      stopIfInterrupted(move.interrupted);
      move.onStatus(`users, subscriptions and projections: ${counted(++items, 'item')}`);
    },
  };
  const aclNames = await aclNamesOf(context);
  using rights = new MovedRights(context);
  await rights.begin(aclNames);
  const settled = await settleStreams({ ...move, aclNames, findings, rights }, setsMetadata);
  const subscriptions = await takeOverSubscriptions(context, (group) => rights.addGroup(group));
  const projections = await takeOverProjections(context);
  const users = await rights.finish(projections);
  if (takeOver && projections.length > 0) await checkErasures(context);
  if (takeOver && users + subscriptions + projections.length === 0) {
    const found = '--take-over found no user, persistent subscription or projection in the source';
    const limit =
      'if the source is a graveyar_db, --take-over cannot read them, so restore a backup of the source instead';
    findings.needsAttention('take-over', `${found}; ${limit}`);
  }
  if (dryRun && projections.length > 0 && [checkpoint, record.checkpoint].some(lacksOutput)) {
    const cause = 'release 0.5.0 has copied some of the events, or the projections have too many inputs';
    const search =
      'the last step of the move must read this store backwards to the checkpoint of each projection that emits';
    findings.needsAttention(
      'estimate',
      `${search}, because ${cause}; the estimated duration does not include that read`,
    );
  }
  await checkCategories(context);
  const lastStepSeconds = ((clock.monotonicMillis() - startedAt) / 1000) * (dryRun ? REAL_TO_DRY : 1);
  return { ...settled, users, subscriptions, projections, lastStepSeconds, findings };
}

/** Adds the positions that an old source leaves out of the events of its users. */
function withUserPositions({ source, ledger }: MoveContext): TakeOverContext['source'] {
  return {
    read: source.read.bind(source),
    endOf: source.endOf.bind(source),
    subscription: source.subscription.bind(source),
    projectionStatus: source.projectionStatus.bind(source),
    async last(stream) {
      const event = await source.last(stream);
      if (event === null || isKnown(event.sourcePosition) || !stream.startsWith('$user-')) return event;
      // Release 0.5.0 noted no positions, so what it has read counts as old.
      const [entry = ''] = ledger.entries('user', event.id);
      const [, commit = 0, prepare = 0] = entry.split(' ').map(Number);
      return { ...event, sourcePosition: { commit, prepare } };
    },
  };
}

/** Ignores the erasures by which projections drop their own states, and those of parked reasons. */
async function hasErasures({ client }: TakeOverContext): Promise<boolean> {
  for await (const erasure of existing(client.readStream(ERASURES_STREAM))) {
    if (originOf(erasure) === null && !isParkedStream(decodeErasure(erasure.data)?.streamId ?? '')) return true;
  }
  return false;
}

/** An erasure does not reach states that arrive after it. Only administrators see erasures. */
async function checkErasures(context: TakeOverContext): Promise<void> {
  if ((await unlessHidden(hasErasures(context), () => null)) !== true) return;
  const risk = 'the projection states that are imported from the source may still hold the erased content';
  context.findings.needsAttention(
    'erasure',
    `events were erased in this store, and ${risk}; reset such projections, and erase again`,
  );
}

/** The source can end a category at another character, or at the last one. */
async function checkCategories({ source, findings }: TakeOverContext): Promise<void> {
  const definition = await source.last('$projections-$by_category');
  const query = parseObject(Buffer.from(definition?.data ?? []).toString())?.['query'];
  if (typeof query !== 'string' || /^\s*first\s+-\s*$/iu.test(query)) return;
  const here = 'in this store, $ce-NAME always has the streams that begin with NAME-';
  findings.needsAttention('category', `$by_category has the setting ${JSON.stringify(query)} in the source; ${here}`);
}
