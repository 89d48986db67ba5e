/**
 * Brings the scripts of the source's projections along. Its gRPC API does not return scripts, so
 * they are taken from the events that define them.
 */
import { GraveyarError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { SYSTEM_NAMES } from '../../jobs/projections/sandbox/system-scripts.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { REFUSALS } from '../from-store/take-over/projections.ts';
import type { ImportedProjection } from '../from-store/take-over/projections.ts';

const DEFINITION_STREAM = /^\$projections-(.+)$/su;

/** The newest definition of each continuous projection that is not deleted. */
export class SourceProjections {
  readonly #found = new Map<string, ImportedProjection>();

  /** Takes the next event of the source. */
  add({ streamId, type, data }: RecordedEvent): void {
    // The source's list of projections records a deletion even if the definition does not.
    if (streamId === '$projections-$all' && type === '$ProjectionDeleted') {
      this.#found.delete(new TextDecoder().decode(data));
    }
    const name = type === '$ProjectionUpdated' ? DEFINITION_STREAM.exec(streamId)?.[1] : undefined;
    if (name === undefined || SYSTEM_NAMES.includes(name)) return;
    const { query, emitEnabled, trackEmittedStreams, deleted, deleting, mode } =
      parseObject(new TextDecoder().decode(data)) ?? {};
    if (deleted === true || deleting === true || mode === 'OneTime' || mode === 'Transient') this.#found.delete(name);
    else if (typeof query === 'string')
      this.#found.set(name, {
        name,
        script: query,
        emit: emitEnabled === true,
        tracksStreams: trackEmittedStreams === true,
        refusal: null,
      });
    else
      this.#found.set(name, {
        name,
        script: '',
        emit: false,
        tracksStreams: false,
        refusal: 'its definition has an unknown format',
      });
  }

  /** Creates the projections, stopped. Those that exist stay as they are. */
  async createIn(client: GraveyarClient): Promise<ImportedProjection[]> {
    const outcomes: ImportedProjection[] = [];
    for (const projection of this.#found.values()) {
      outcomes.push(projection.refusal === null ? await create(client, projection, true) : projection);
    }
    return outcomes;
  }
}

async function create(
  client: GraveyarClient,
  projection: ImportedProjection,
  kurrentRules: boolean,
): Promise<ImportedProjection> {
  const { name, script, emit, tracksStreams } = projection;
  try {
    await client.serverProjections.create(name, script, { emit, tracksStreams, kurrentRules, stopped: true });
    return { ...projection, lacksKurrentRules: !kurrentRules };
  } catch (error) {
    if (!(error instanceof GraveyarError)) throw error;
    if (kurrentRules && ['MEMBER_OUTDATED', 'UNIMPLEMENTED'].includes(error.code))
      return create(client, projection, false);
    if (REFUSALS.has(error.code)) return { ...projection, refusal: error.message };
    if (error.code !== 'PROJECTION_EXISTS') throw error;
    const existing = await client.serverProjections.get(name);
    if (existing.script !== script) return { ...projection, refusal: 'it exists here with another script' };
    return { ...projection, lacksKurrentRules: !existing.kurrentRules };
  }
}
