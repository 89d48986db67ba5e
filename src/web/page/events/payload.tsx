/**
 * Data or metadata as a tree of JSON, as text or as bytes. Only a bounded part is in the document;
 * the download has all of it.
 */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { printableLines } from '../../../lib/text/printable.ts';
import { download } from '../core/download.ts';
import { size } from '../core/format.ts';
import { CopyButton } from '../parts/copy.tsx';
import { isJson } from './event-text.ts';
import { JsonTree } from './json-tree.tsx';
import type { ValueMenu } from './json-tree.tsx';

const TEXT_BYTES = 32 * 1024;
const HEX_BYTES = 4 * 1024;
const LINE_BYTES = 16;

interface PayloadProps {
  title: string;
  /** The name of the download, without an extension. */
  file: string;
  text: string | undefined;
  base64: string | undefined;
  menu?: ValueMenu | undefined;
}

/** Shows a payload, or nothing if it is empty. */
export function Payload({ title, file, text, base64, menu }: PayloadProps): VNode | null {
  const bytes = useMemo(
    () => (text === undefined ? fromBase64(base64 ?? '') : new TextEncoder().encode(text)),
    [text, base64],
  );
  const forms = useMemo(
    () => (text === undefined ? ['Binary'] : [...(isJson(text) ? ['JSON'] : []), 'Text', 'Binary']),
    [text],
  );
  const [{ form = forms[0], parts }, setView] = useState<{ form?: string | undefined; parts: number }>({ parts: 1 });
  if (bytes.length === 0) return null;
  const end = parts * (form === 'Text' ? TEXT_BYTES : HEX_BYTES);
  const extension = { JSON: 'json', Text: 'txt' }[forms[0] ?? ''] ?? 'bin';
  return (
    <section class="card payload" aria-label={title}>
      <div class="toolbar">
        <h3>{title}</h3>
        <span class="note">{size(bytes.length)}</span>
        <div class="pager">
          {forms.map((one) => (
            <button aria-pressed={one === form} onClick={() => setView({ form: one, parts: 1 })}>
              {one}
            </button>
          ))}
        </div>
        <CopyButton
          label={text === undefined ? 'Copy as base64' : `Copy ${title.toLowerCase()}`}
          text={() => text ?? base64 ?? ''}
        />
        <button onClick={() => download(`${file}.${extension}`, [bytes])}>Download</button>
      </div>
      <div class={form === 'Binary' ? 'content hex' : 'content'} tabIndex={0}>
        {form === 'JSON' && <JsonTree text={text ?? ''} menu={menu} />}
        {form === 'Text' &&
          printableLines(
            new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes.subarray(0, end), { stream: true }),
          )}
        {form === 'Binary' && hexLines(bytes.subarray(0, end))}
      </div>
      {form !== 'JSON' && end < bytes.length && (
        <div class="toolbar">
          <span class="note">This is the first {size(end)}.</span>
          <button onClick={() => setView({ form, parts: parts + 1 })}>Show more</button>
        </div>
      )}
    </section>
  );
}

function fromBase64(base64: string): Uint8Array<ArrayBuffer> {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

function hexLines(bytes: Uint8Array): string {
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');
  return Array.from({ length: Math.ceil(bytes.length / LINE_BYTES) }, (_, line) => {
    const part = [...bytes.subarray(line * LINE_BYTES, (line + 1) * LINE_BYTES)];
    const letters = String.fromCharCode(...part).replace(/[^ -~]/g, '.');
    return `${hex(line * LINE_BYTES, 6)}  ${part
      .map((byte) => hex(byte, 2))
      .join(' ')
      .padEnd(3 * LINE_BYTES)} ${letters}`;
  }).join('\n');
}
