/**
 * The method GetErasure, which every user may call.
 *
 * Invariant: what the caller may not see is replaced, and never left out. Clients of all releases
 * take an empty list or text for an all-clear.
 */
import type { NamedProjections } from '../../domain/removal/erasure-advice.ts';
import { KEPT, remaindersOf } from '../../domain/removal/erasure-remainders.ts';
import { ERASURES_STREAM, HIDDEN_NAME, unreachedIn } from '../../domain/removal/erasure.ts';
import type { Unreached } from '../../domain/removal/erasure.ts';
import type { ConsumerGroups } from '../../jobs/consumer-groups/consumer-groups.ts';
import { decodeObject } from '../../lib/text/raw-members.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import { eventsIn, LINEARIZABLE } from '../../pipeline/read/stream-reads.ts';
import type { Projections } from '../../jobs/projections/projections.ts';
import type { ArchiveErasure, Backups } from '../../storage/ports/backups.ts';
import type { ClusterAdmin } from '../../storage/ports/cluster-admin.ts';
import { GetErasureRequest, GetErasureResponse } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { ErasingArchive, RemovedOutput } from '../../wire/gen/graveyar/v1/cluster.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { UnaryMethod } from '../calls/unary-call.ts';

/** The parts that carry an erasure out, besides the projections. */
export interface ErasingParts {
  readonly admin: ClusterAdmin;
  /** Without this, the server sends no records, and has no archive. */
  readonly backups?: Backups | undefined;
  readonly groups?: Pick<ConsumerGroups, 'reachOf'> | undefined;
}

const HIDDEN_REASON = 'a user with the action "cluster-read" can see why';

/** Names a projection only with `projection-read` on it, and the archive with `cluster-read`. */
export function getErasure(
  { admin, backups, groups }: ErasingParts,
  pipeline: EventPipeline,
  projections: Projections | null,
): UnaryMethod<number, GetErasureResponse> {
  return {
    read: (message) => decodeRequest(GetErasureRequest, message).position,
    run: async (asked, signal, { admitted }) => {
      const reach = await projections?.reachOf(asked, signal);
      const unreached = await unreachedAt(asked, pipeline, signal);
      const reasons = (await groups?.reachOf(asked)) ?? { position: asked, isPending: false, isOutdated: false };
      const position = Math.max(reach?.position ?? asked, reasons.position);
      const { done, members, caveat = '' } = await admin.erasure(position, signal);
      const found = (await backups?.erasure(position, signal)) ?? null;
      const { archive, lineages } = shownArchive(found, admitted?.may('cluster-read') ?? true);
      const named = shownProjections(reach, (name) =>
        admitted === null || admitted.projections.may('projection-read', name) ? name : HIDDEN_NAME,
      );
      return {
        done: done && archive?.done !== false && named.pendingProjections.length === 0 && !reasons.isPending,
        members: [...members],
        archive,
        caveat,
        ...named,
        remainders: remaindersOf(named, lineages, unreached ?? (reasons.isOutdated ? 'members' : undefined)),
        kept: KEPT,
      };
    },
    encode: (response) => GetErasureResponse.encode(response).finish(),
  };
}

/** The last erasure of a request says what that request has not reached. */
async function unreachedAt(
  position: number,
  pipeline: EventPipeline,
  signal: AbortSignal,
): Promise<Unreached | undefined> {
  const from = { kind: 'position', position } as const;
  const read = {
    direction: 'forwards',
    from,
    limit: 1,
    filter: null,
    includeSystem: true,
    consistency: LINEARIZABLE,
  } as const;
  const [event] = await Array.fromAsync(eventsIn(pipeline.readAll(read, signal)));
  const isErasure = event?.position === position && event.streamId === ERASURES_STREAM;
  return isErasure ? unreachedIn(decodeObject(event.metadata)) : undefined;
}

function shownProjections(
  reach: Awaited<ReturnType<Projections['reachOf']>> | undefined,
  shownName: (name: string) => string,
): Pick<GetErasureResponse, keyof NamedProjections | 'pendingProjections'> {
  const { holding = [], sweeping = [], pending = [], abandoned = [], removedOutput } = reach ?? {};
  const shown = (names: readonly string[]): string[] => [...new Set(names.map(shownName))];
  const needingReset = shown(holding.filter((name) => !sweeping.includes(name)));
  return {
    projectionsToReset: shown(holding),
    // Waiting for a sweep is not enough while another hidden projection needs a reset.
    sweepingProjections: shown(sweeping).filter((name) => !needingReset.includes(name)),
    pendingProjections: shown(pending),
    deletedProjections: shown(abandoned),
    removedOutput: shownOutput(removedOutput, shownName),
  };
}

/** The id of a result stream may contain a partition's key, so it is hidden with the projection. */
function shownOutput(all: readonly RemovedOutput[] | undefined, shownName: (name: string) => string): RemovedOutput[] {
  const visible = all?.filter(({ projection }) => shownName(projection) !== HIDDEN_NAME) ?? [];
  const hidden = { projection: HIDDEN_NAME, streamId: '', lastRevision: 0 };
  return visible.length < (all?.length ?? 0) ? [...visible, hidden] : visible;
}

/** The error and the caveat may quote the target, so they are hidden with it. */
function shownArchive(
  found: ArchiveErasure | null,
  isShown: boolean,
): { readonly archive: ErasingArchive | undefined; readonly lineages: readonly string[] } {
  if (found === null) return { archive: undefined, lineages: [] };
  const { target, done, error, caveat, unretired = [] } = found;
  const shown = (text: string | null): string => (isShown || text === null ? (text ?? '') : HIDDEN_REASON);
  return {
    archive: { target: isShown ? target : HIDDEN_NAME, done, error: shown(error), caveat: shown(caveat) },
    lineages: isShown || unretired.length === 0 ? unretired : [HIDDEN_NAME],
  };
}
