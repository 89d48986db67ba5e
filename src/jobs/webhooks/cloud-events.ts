/**
 * Makes the requests of a webhook: CloudEvents 1.0 in JSON, signed by the scheme of Standard
 * Webhooks. Pure.
 *
 * Invariants: an event always has the same id. Its data is never parsed and printed again, so every
 * byte and every large number arrives.
 */
import { isUtf8 } from 'node:buffer';
import { createHmac, hash } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import type { RecordedEvent } from '../../domain/event.ts';
import { isJsonText } from '../../lib/text/json-scanner.ts';
import { asBuffer } from '../../storage/record/utf8.ts';

const JSON_TYPE = /^$|[/+]json\s*(?:;|$)/i;
/** Formatting a date is slow, and neighbouring events mostly share their second. */
let lastSecond = { millis: NaN, text: '' };

/** Returns the body, and the names and values of its headers. Each key adds one signature. */
export function signedRequest(
  events: readonly RecordedEvent[],
  isBatch: boolean,
  keys: readonly KeyObject[],
  nowMicros: number,
): { readonly body: Buffer; readonly headers: readonly string[] } {
  const text = events.map(cloudEvent).join(',');
  const body = Buffer.from(isBatch ? `[${text}]` : text);
  const ids = events.map(idOf).join(',');
  const id = events.length === 1 ? ids : `batch-${hash('sha256', ids, 'base64url')}`;
  const seconds = String(Math.floor(nowMicros / 1e6));
  const sign = (key: KeyObject): string =>
    `v1,${createHmac('sha256', key).update(`${id}.${seconds}.`).update(body).digest('base64')}`;
  const type = isBatch ? 'application/cloudevents-batch+json' : 'application/cloudevents+json';
  const signature = keys.map(sign).join(' ');
  return {
    body,
    headers: ['content-type', type, 'webhook-id', id, 'webhook-timestamp', seconds, 'webhook-signature', signature],
  };
}

/** An event id is unique only in its stream, and a restored store uses positions again. */
function idOf({ id, position }: RecordedEvent): string {
  return `${id}-${position}`;
}

/** Positions and revisions are text, because the integers of CloudEvents have only 32 bits. */
function cloudEvent(event: RecordedEvent): string {
  const { streamId, contentType, tags, metadata } = event;
  let text =
    `{"specversion":"1.0","id":"${idOf(event)}","source":"/streams/${encodeURIComponent(streamId)}",` +
    `"subject":${JSON.stringify(streamId)},"type":${JSON.stringify(event.type)},` +
    `"time":"${timeOf(event.createdAt)}","eventid":"${event.id}",` +
    `"position":"${event.position}","revision":"${event.revision}"`;
  if (tags.length > 0) text += `,"tags":${JSON.stringify(JSON.stringify(tags))}`;
  if (event.erasedFields) text += `,"erasedfields":${JSON.stringify(JSON.stringify(event.erasedFields))}`;
  if (metadata.length > 0) text += metadataMember(asBuffer(metadata));
  if (contentType !== '') text += `,"datacontenttype":${JSON.stringify(contentType)}`;
  return `${text}${dataMember(asBuffer(event.data), contentType)}}`;
}

function timeOf(micros: number): string {
  const fraction = micros % 1e6;
  const millis = (micros - fraction) / 1000;
  if (millis !== lastSecond.millis) lastSecond = { millis, text: new Date(millis).toISOString().slice(0, -4) };
  return `${lastSecond.text}${String(fraction).padStart(6, '0')}Z`;
}

/** A text attribute must not contain control characters. */
function metadataMember(bytes: Buffer): string {
  const text = bytes.toString();
  if (isUtf8(bytes) && !/\p{Cc}/u.test(text)) return `,"metadata":${JSON.stringify(text)}`;
  return `,"metadatabase64":"${bytes.toString('base64')}"`;
}

function dataMember(bytes: Buffer, contentType: string): string {
  if (bytes.length === 0) return '';
  if (JSON_TYPE.test(contentType) && isUtf8(bytes)) {
    const text = bytes.toString();
    if (isJsonText(text)) return `,"data":${text}`;
  }
  return `,"data_base64":"${bytes.toString('base64')}"`;
}
