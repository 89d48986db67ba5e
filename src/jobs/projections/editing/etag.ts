/**
 * The etag of a projection, by which an edit notices that another edit has overtaken it. Pure.
 *
 * Invariant: an etag is derived from the stored definition. A stop, a start or a reset does not
 * change it.
 */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { projectionError } from '../../../domain/server-projection.ts';
import { MARK_DIGITS } from '../output.ts';
import type { Definition } from '../records.ts';

/** Lists and metrics would otherwise hash every script each time. */
const etags = new WeakMap<Definition, string>();

/** Returns the etag. It covers the content, because a restore lets a version occur twice. */
export function etagOf(definition: Definition): string {
  const { script, emit, kurrentRules = false, version } = definition;
  return etags.getOrInsertComputed(
    definition,
    () => prefixOf(definition, version) + digest(script, emit, kurrentRules),
  );
}

/** Throws PROJECTION_CHANGED, unless the etag is current or the edit repeats the last update. */
export function checkEtag(etag: string, current: Definition, revised: Definition): void {
  const isRepeated = etag.startsWith(prefixOf(current, current.version - 1)) && isDeepStrictEqual(revised, current);
  if (isRepeated || etag === etagOf(current)) return;
  const predicate =
    'was changed or created again since you read it; nothing was saved: read the projection again, and repeat your edit';
  throw projectionError('PROJECTION_CHANGED', current.name, predicate);
}

/** A client may use a request id again, and only the end of the server's id outlasts a reset. */
function prefixOf({ requestId, id }: Definition, version: number): string {
  return digest(requestId, id.slice(-MARK_DIGITS), version);
}

function digest(...values: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(values)).slice(0, 16);
}
