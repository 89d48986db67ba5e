// The files of the page, as a checkout builds and serves them.
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { pageFile } from '../../../src/web/page-files.ts';

it('serves the page in less than 150 kB, and nothing again that the browser has', async () => {
  let bytes = 0;
  for (const path of ['/', '/main.js', '/main.css', '/icon.svg']) {
    const plain = await pageFile(path, { 'accept-encoding': 'br, gzip;q=0' });
    const { body = Buffer.of(), headers = {} } = (await pageFile(path, { 'accept-encoding': 'gzip, br' })) ?? {};
    expect(plain?.body.equals(gunzipSync(body))).toBe(true);
    expect(await pageFile(path, { 'if-none-match': headers['etag'] ?? '' })).toMatchObject({ status: 304 });
    expect(await pageFile(path, { 'if-none-match': 'W/"older"' })).toMatchObject({ status: 200 });
    bytes += body.length;
  }
  expect(bytes).toBeLessThan(150_000);
  expect(await pageFile('/main.tsx', {})).toBeNull();
});

it('serves the editor apart, and each library with its license', async () => {
  const librariesOf = async (path: string): Promise<unknown[]> => {
    const text = (await pageFile(path, {}))?.body.toString() ?? '';
    return Array.from(text.matchAll(/Contains (\S+)\.\n[^*]*Permission is hereby granted/g), ([, name]) => name);
  };
  expect(await librariesOf('/main.js')).toEqual(['preact', 'uplot']);
  expect(await librariesOf('/editor.js')).toEqual(expect.arrayContaining(['@codemirror/view', 'style-mod']));
});
