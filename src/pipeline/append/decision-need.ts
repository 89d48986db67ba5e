/**
 * Third stage: collects what must be loaded to decide the appends of a group, so that one call to
 * the store loads it. Pure.
 */
import type { DecisionNeed, StreamCheck } from '../../domain/append.ts';
import { countsMetadata } from '../../domain/expected-version.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { isSystemStream, metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import type { PendingAppend } from './pending-append.ts';

/** The combined need of all appends, with the heads of some of the store's own streams. */
export function needOf(group: readonly PendingAppend[], ownStreams: readonly string[]): DecisionNeed {
  const streams = new Map<string, ProposedEvent[]>();
  for (const streamId of ownStreams) streams.set(streamId, []);
  const documents: string[] = [];
  const needHead = (streamId: string): void => {
    if (!streams.has(streamId)) streams.set(streamId, []);
  };
  const needVersion = ({ streamId, expectedVersion }: StreamCheck): void => {
    needHead(streamId);
    if (countsMetadata(expectedVersion)) needHead(metadataStreamOf(streamId));
  };
  for (const { append } of group) {
    for (const part of append.streams) {
      const { streamId, events } = part;
      const known = streams.get(streamId);
      if (known === undefined) streams.set(streamId, [...events]);
      else for (const event of events) known.push(event);
      if (part.change === undefined && part.erasure === undefined) {
        if (countsMetadata(part.expectedVersion)) needVersion(part);
        continue;
      }
      const subject = subjectOfPart(part);
      needHead(subject);
      // New metadata is compared with the old ACL, which the store's own streams do not have.
      if (part.change === 'set' ? !isSystemStream(subject) : part.change !== undefined) documents.push(subject);
    }
    append.checks?.forEach(needVersion);
  }
  return documents.length === 0 ? { streams } : { streams, documents };
}
