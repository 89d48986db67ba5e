/**
 * Changes an event of the source as little as the limits of this store require, and reports each
 * change. Pure, so a repeated import makes the same changes.
 */
import { hash } from 'node:crypto';
import { limits } from '../../../domain/limits.ts';
import { LINK_TYPE, linkTarget } from '../../../domain/query/derived-stream.ts';
import { NO_REVISION } from '../../../domain/query/relink.ts';
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import type { SourceEvent } from '../source/source-store.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { parseObject, rawMembers } from '../../../lib/text/raw-members.ts';
import { derivedId } from '../line-ids.ts';
import type { Findings } from './findings.ts';

const CONTROL = /\p{Cc}/gu;
const BYTES_PER_UNIT_MAX = 3;

/** Names an event of the source in a message. */
export function placeOf({ revision, streamId }: Pick<SourceEvent, 'revision' | 'streamId'>): string {
  return `event ${revision} of stream "${streamId}"`;
}

/** Returns the name that a stream has here. */
export function fitName(name: string): string {
  return fitText(name, name.replace(CONTROL, '_'), limits.streamIdBytes);
}

/** Whether {@link fitName} may have made this name from another one. */
export function looksFitted(name: string): boolean {
  return /~[\da-f]{16}$/u.test(name);
}

/** A text that must change ends with a hash of the original, so different texts stay different. */
function fitText(original: string, allowed: string, bytesMax: number): string {
  const fits = original.length * BYTES_PER_UNIT_MAX <= bytesMax || Buffer.byteLength(original) <= bytesMax;
  if (fits && allowed === original && original !== '') return original;
  const suffix = `~${hash('sha256', original).slice(0, 16)}`;
  const { read } = new TextEncoder().encodeInto(allowed, new Uint8Array(bytesMax - suffix.length));
  return allowed.slice(0, read) + suffix;
}

/** Returns the event as this store takes it. `excluded` has the streams that are left out. */
export function fitEvent(event: SourceEvent, excluded: ReadonlySet<string>, findings: Findings): SourceEvent {
  let fitted = event.type === LINK_TYPE ? fitLink(event, excluded, findings) : event;
  const streamId = fitName(event.streamId);
  if (streamId !== event.streamId) {
    const rule = `a name has at most ${limits.streamIdBytes} bytes, and no control characters`;
    findings.needsAttention('stream-name', `stream "${event.streamId}" is called "${streamId}" here, because ${rule}`);
    fitted = { ...fitted, streamId };
  }
  const type = fitText(event.type, event.type, limits.eventTypeBytes);
  if (type !== event.type) {
    const rule = `a type has 1 to ${limits.eventTypeBytes} bytes`;
    findings.needsAttention('event-type', `${placeOf(event)} has the type "${type}" here, because ${rule}`);
    fitted = { ...fitted, type };
  }
  if (event.metadata.length > limits.metadataBytes) {
    const text = Buffer.from(event.metadata).toString();
    const kept = parseObject(text) === null ? '' : smallestMembers(text, limits.metadataBytes);
    const loss = kept === '' ? 'its metadata' : 'the largest properties of its metadata';
    const size = `${counted(event.metadata.length, 'byte')}; the limit is ${counted(limits.metadataBytes, 'byte')}`;
    findings.needsAttention('event-metadata', `${placeOf(event)} loses ${loss}, which has ${size}`);
    fitted = { ...fitted, metadata: Buffer.from(kept) };
  }
  return fitted;
}

/** A link into a stream that is not copied must not lead to the events that it may get here. */
function fitLink(link: SourceEvent, excluded: ReadonlySet<string>, findings: Findings): SourceEvent {
  const target = linkTarget(link.data);
  if (target === null) return link;
  const name = fitName(target.streamId);
  const isLeftOut = excluded.has(target.streamId) || name.startsWith(SYSTEM_PREFIX);
  if (isLeftOut) {
    findings.needsAttention(
      'link',
      `stream "${link.streamId}" has links into streams that are not copied; they lead nowhere`,
    );
  } else if (name === target.streamId) return link;
  return { ...link, data: Buffer.from(`${isLeftOut ? NO_REVISION : target.revision}@${name}`) };
}

/** Drops the largest members of a JSON object, until its text has at most `bytesMax` bytes. */
export function smallestMembers(object: string, bytesMax: number): string {
  const members = Array.from(rawMembers(object), ([name, value]) => `${JSON.stringify(name)}:${value}`);
  const kept = new Set<string>();
  let bytes = 1;
  for (const member of members.toSorted((a, b) => a.length - b.length)) {
    bytes += Buffer.byteLength(member) + 1;
    if (bytes <= bytesMax) kept.add(member);
  }
  return `{${members.filter((member) => kept.has(member)).join(',')}}`;
}

type Identified = Pick<SourceEvent, 'id' | 'revision' | 'streamId'>;

/** Returns the id that an event gets if its stream has its own id already. */
export function substituteId({ id, revision }: Identified): string {
  return derivedId(`${id}\n${revision}`);
}

/** Reports that the event has its {@link substituteId}. */
export function reportRepeatedId(event: Identified, findings: Findings): void {
  const message = `${placeOf(event)} has the id ${substituteId(event)} here, because its stream has ${event.id} already`;
  findings.note('event-id', message);
}

/** Reports that the event is left out. A fault of old EventStoreDB versions wrote such events. */
export function reportRepeatedRevision(event: Identified, findings: Findings): void {
  const message = `${placeOf(event)} with the id ${event.id} is left out, because an earlier event has that revision`;
  findings.needsAttention('revision', message);
}
