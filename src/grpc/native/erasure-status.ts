/**
 * The method GetErasure, which every user may call.
 *
 * Invariant: what the caller may not see is replaced, and never left out. Clients of all releases
 * take an empty list or text for an all-clear.
 */
import { HIDDEN_NAME } from '../../domain/removal/erasure.ts';
import type { Projections } from '../../jobs/projections/projections.ts';
import type { ArchiveErasure, Backups } from '../../ports/backups.ts';
import type { ClusterAdmin } from '../../ports/cluster-admin.ts';
import { GetErasureRequest, GetErasureResponse } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { ErasingArchive, RemovedOutput } from '../../wire/gen/graveyar/v1/cluster.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { UnaryMethod } from '../calls/unary-call.ts';

const HIDDEN_REASON = 'a user with the action "cluster-read" can see why';

/** Names a projection only with `projection-read` on it, and the archive with `cluster-read`. */
export function getErasure(
  admin: ClusterAdmin,
  backups: Backups | undefined,
  projections: Projections | null,
): UnaryMethod<number, GetErasureResponse> {
  return {
    read: (message) => decodeRequest(GetErasureRequest, message).position,
    run: async (asked, signal, { admitted }) => {
      const reach = await projections?.reachOf(asked, signal);
      const { position = asked, holding = [], sweeping = [], pending = [], abandoned = [] } = reach ?? {};
      const { done, members, caveat = '' } = await admin.erasure(position, signal);
      const archive = (await backups?.erasure(position)) ?? null;
      const shownName = (name: string): string =>
        admitted === null || admitted.projections.may('projection-read', name) ? name : HIDDEN_NAME;
      const shown = (names: readonly string[]): string[] => [...new Set(names.map(shownName))];
      const needingReset = shown(holding.filter((name) => !sweeping.includes(name)));
      return {
        done: done && (archive?.done ?? true) && pending.length === 0,
        members: [...members],
        archive: archive === null ? undefined : archiveMessage(archive, admitted?.may('cluster-read') ?? true),
        caveat,
        projectionsToReset: shown(holding),
        // Waiting for a sweep is not enough while another hidden projection needs a reset.
        sweepingProjections: shown(sweeping).filter((name) => !needingReset.includes(name)),
        pendingProjections: shown(pending),
        deletedProjections: shown(abandoned),
        removedOutput: shownOutput(reach?.removedOutput, shownName),
      };
    },
    encode: (response) => GetErasureResponse.encode(response).finish(),
  };
}

/** The id of a result stream may contain a partition's key, so it is hidden with the projection. */
function shownOutput(all: readonly RemovedOutput[] | undefined, shownName: (name: string) => string): RemovedOutput[] {
  const visible = all?.filter(({ projection }) => shownName(projection) !== HIDDEN_NAME) ?? [];
  const hidden = { projection: HIDDEN_NAME, streamId: '', lastRevision: 0 };
  return visible.length < (all?.length ?? 0) ? [...visible, hidden] : visible;
}

/** The error and the caveat may quote the target, so they are hidden with it. */
function archiveMessage({ target, done, error, caveat }: ArchiveErasure, isShown: boolean): ErasingArchive {
  const shown = (text: string | null): string => (isShown || text === null ? (text ?? '') : HIDDEN_REASON);
  return { target: isShown ? target : HIDDEN_NAME, done, error: shown(error), caveat: shown(caveat) };
}
