/**
 * Compares what each user gets in KurrentDB with what `security/decide.ts` allows here.
 *
 * The types in a stream are not known, so a stream counts as part of
 * every view and subscription that selects by type.
 */
import type { GroupSource } from '../../../../domain/consumer-group.ts';
import { compileFilter } from '../../../../domain/query/compiled-filter.ts';
import { derivedFilter } from '../../../../domain/query/derived-stream.ts';
import type { StreamAcl } from '../../../../domain/removal/metadata-document.ts';
import { isSystemStream, METADATA_EVENT_TYPE, SYSTEM_PREFIX } from '../../../../domain/removal/stream-metadata.ts';
import { ALL } from '../../../../wire/kurrent/group-target.ts';
import {
  mayConsumeByDefault,
  mayReadAcross,
  mayTouch,
  mayTouchSource,
  NEEDS,
} from '../../../../domain/access/decide.ts';
import type { Rights } from '../../../../domain/access/decide.ts';
import { isView } from '../../../../domain/access/default-acl.ts';
import type { AccessPlan } from './access-plan.ts';
import { Loss } from './loss-report.ts';
import type { StreamSet } from './loss-report.ts';

/** Streams that have the same ACL in this store. */
export interface GuardedStreams extends StreamSet {
  readonly acl: StreamAcl | null;
}

const EVERY_STREAM: StreamSet = { name: '', isPrefix: true };
const METADATA: StreamSet = { name: '$$', isPrefix: true };

/** Whether the user may read the streams here. */
export function readsHere(rights: Rights, { name, isPrefix, acl }: GuardedStreams): boolean {
  // No grant ends with this character, so only a grant for the whole prefix matches.
  return mayTouch(rights, NEEDS.read, isPrefix ? `${name}\0` : name, acl);
}

/** Returns a test of whether the source may have events of the streams. */
export function selectorOf(source: GroupSource): (streams: StreamSet) => boolean {
  if (source.kind === 'stream') return () => false;
  const filter = source.filter && compileFilter(source.filter);
  return ({ name, isPrefix }) => {
    if (isSystemStream(name) && !source.includeSystem) return false;
    if (filter?.scope !== 'stream')
      return !isSystemStream(name) || filter?.scope !== 'type' || filter.test(METADATA_EVENT_TYPE);
    if (filter.test(name)) return true;
    // A pattern may match the unknown rest of a name.
    return isPrefix && 'pattern' in filter.filter && (name === '' || !filter.filter.pattern.startsWith('^'));
  };
}

/**
 * Returns what each user loses in views and subscriptions. `guarded` has the streams with readers
 * of their own, and the output of projections. `aclOf` returns the ACL that a stream has here.
 */
export function findLosses(
  plan: AccessPlan,
  users: readonly Rights[],
  guarded: Iterable<GuardedStreams>,
  aclOf: (stream: string) => StreamAcl | null,
): Loss[] {
  const views = [...plan.readers.keys()].filter(isView);
  const groups = plan.groups.map((group) => ({ ...group, selects: selectorOf(group.source) }));
  const readers = users.map((rights) => ({
    rights,
    loss: findRefusals(plan, rights, views, aclOf),
    readsAll: plan.readsInSource(rights.user, ALL),
    readsTypes: views.some((view) => view.startsWith('$et-') && plan.readsInSource(rights.user, view)),
  }));
  const compare = (streams: GuardedStreams): void => {
    const prefix = streams.name.slice(0, streams.name.indexOf('-') + 1);
    const category = `$ce-${prefix.slice(0, -1)}`;
    const selecting = groups.filter(({ selects }) => selects(streams));
    for (const { rights, loss, readsAll, readsTypes } of readers) {
      if (readsHere(rights, streams)) continue;
      const readsCategory = prefix !== '' && plan.readers.has(category) && plan.readsInSource(rights.user, category);
      // Applications do not write to streams that begin with `$`, so their types are not there.
      const isInTypes = readsTypes && !streams.name.startsWith(SYSTEM_PREFIX);
      if (!readsAll && !readsCategory && !isInTypes) continue;
      if (readsAll) loss.misses(streams, ALL);
      if (readsCategory) loss.misses(streams, category);
      if (isInTypes) loss.misses(streams, '$et-');
      // The grant is as wide as the view, so that it also covers later streams.
      loss.needs('backup', readsAll ? EVERY_STREAM : readsCategory ? { name: prefix, isPrefix: true } : streams);
      for (const { name, stream } of selecting) if (plan.readsInSource(rights.user, stream)) loss.refusals.add(name);
    }
  };
  for (const streams of guarded) compare(streams);
  const parts = [...views.map(sourceOfView), ...groups.map(({ source }) => source)].map(streamsOf);
  for (const streams of [EVERY_STREAM, METADATA, ...parts.filter(({ name, isPrefix }) => isPrefix && name !== '')]) {
    compare({ ...streams, acl: null });
  }
  return readers.map(({ loss }) => loss);
}

/** Finds the views and subscriptions that refuse the user before the first event. */
function findRefusals(
  plan: AccessPlan,
  rights: Rights,
  views: readonly string[],
  aclOf: (stream: string) => StreamAcl | null,
): Loss {
  const loss = new Loss(rights.user);
  for (const view of views) {
    if (!plan.readsInSource(rights.user, view) || mayReadAcross(rights, derivedFilter(view))) continue;
    loss.refusals.add(view);
    loss.needs('read', streamsOf(sourceOfView(view)));
  }
  for (const { name, stream, source } of plan.groups) {
    if (!plan.readsInSource(rights.user, stream)) continue;
    if (mayConsumeByDefault(rights, source, source.kind === 'stream' ? aclOf(source.streamId) : null)) continue;
    if (
      source.kind === 'all' &&
      mayTouchSource(rights, 'group-consume', source) &&
      mayTouchSource(rights, 'read', source)
    )
      continue;
    loss.refusals.add(name);
    if (source.kind === 'all' && source.includeSystem) loss.lacksAclOfAll = true;
    else loss.needs(source.kind === 'stream' ? 'backup' : 'read', streamsOf(source));
  }
  return loss;
}

function sourceOfView(view: string): GroupSource {
  return { kind: 'all', filter: derivedFilter(view), includeSystem: false };
}

function streamsOf(source: GroupSource): StreamSet {
  if (source.kind === 'stream') return { name: source.streamId, isPrefix: false };
  return source.filter?.kind === 'stream-prefix' ? { name: source.filter.prefix, isPrefix: true } : EVERY_STREAM;
}
