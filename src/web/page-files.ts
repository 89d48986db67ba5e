/**
 * Serves the files of the page from memory. A package has them ready; a checkout builds them at the
 * first request, so they always match its sources. Browsers revalidate at each load, so an upgrade
 * takes effect at once.
 */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { IncomingHttpHeaders } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

export interface PageFile {
  readonly status: 200 | 304;
  readonly headers: Record<string, string>;
  readonly body: Buffer;
}

interface Loaded {
  readonly plain: Buffer;
  readonly gzipped: Buffer;
  readonly etag: string;
}

const FILES = new Map([
  ['/', { name: 'index.html', type: 'text/html; charset=utf-8' }],
  ['/main.js', { name: 'main.js', type: 'text/javascript; charset=utf-8' }],
  ['/editor.js', { name: 'editor.js', type: 'text/javascript; charset=utf-8' }],
  ['/main.css', { name: 'main.css', type: 'text/css; charset=utf-8' }],
  ['/icon.svg', { name: 'icon.svg', type: 'image/svg+xml' }],
]);
const ACCEPTS_GZIP = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i;

let loading: Promise<ReadonlyMap<string, Loaded>> | null = null;

/**
 * Returns the response to a GET of `path`; null if the page has no such file. Rejects if the page
 * cannot be read or built; the next call tries again.
 */
export async function pageFile(path: string, request: IncomingHttpHeaders): Promise<PageFile | null> {
  const known = FILES.get(path);
  if (known === undefined) return null;
  loading ??= load().catch((cause: unknown) => {
    loading = null;
    throw new Error(`the web page is not built: run npm ci in a checkout, or reinstall the package`, { cause });
  });
  const file = (await loading).get(known.name);
  if (file === undefined) return null;
  const caching = { etag: file.etag, 'cache-control': 'no-cache', vary: 'accept-encoding' };
  if (request['if-none-match']?.includes(file.etag)) return { status: 304, headers: caching, body: Buffer.alloc(0) };
  const isGzipped = ACCEPTS_GZIP.test(request['accept-encoding'] ?? '');
  const body = isGzipped ? file.gzipped : file.plain;
  const headers = { ...caching, 'content-type': known.type, 'content-length': String(body.length) };
  return { status: 200, headers: isGzipped ? { ...headers, 'content-encoding': 'gzip' } : headers, body };
}

async function load(): Promise<ReadonlyMap<string, Loaded>> {
  const built = import.meta.filename.endsWith('.ts') ? await (await import('./build-page.ts')).buildPage() : null;
  const files = new Map<string, Loaded>();
  for (const { name } of FILES.values()) {
    const plain = Buffer.from(built?.get(name) ?? (await readFile(join(import.meta.dirname, 'page', name))));
    files.set(name, {
      plain,
      gzipped: await promisify(gzip)(plain),
      etag: `W/"${hash('sha256', plain, 'base64url')}"`,
    });
  }
  return files;
}
