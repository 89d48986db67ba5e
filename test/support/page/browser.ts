/**
 * Chromium for the tests and the benchmark of the web page. It is installed from Debian if it is
 * not on the PATH, and reaches only loopback, also under the name of the manual's proxy.
 */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium } from 'playwright-core';
import type { Browser } from 'playwright-core';
import { installPackages } from '../../tooling/kubernetes/debian-packages.ts';

const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-proxy-server',
  '--host-resolver-rules=MAP ops.example.com 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

/** Starts a headless Chromium. */
export function launchBrowser(): Promise<Browser> {
  if (findChromium() === undefined) installPackages('the browser', ['chromium', 'fonts-dejavu-core']);
  return chromium.launch({ executablePath: findChromium() ?? 'chromium', args: FLAGS });
}

function findChromium(): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.map((folder) => join(folder, 'chromium')).find((path) => existsSync(path));
}
