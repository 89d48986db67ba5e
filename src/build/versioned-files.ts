/**
 * Carries the version in `package.json` into the charts, and into the names of packages and images
 * in the manual. Returns the content without writing it.
 */
import { globSync } from 'node:fs';
import { manifestIn, readText, ROOT } from './checkout.ts';

const VERSION = String.raw`\d+\.\d+\.\d+(-[a-z]+\.\d+)?`;
const IN_CHART = new RegExp(`(?<=^(version|appVersion): )${VERSION}`, 'gm');
const IN_NAME = new RegExp(`(?<=graveyar[_-](db|client)[-:])${VERSION}`, 'g');

/** Returns the content of each file that names the version, by its path in the repository. */
export function versionedFiles(): [path: string, text: string][] {
  return [...withVersion('charts/*/Chart.yaml', IN_CHART), ...withVersion('docs/**/*.{md,yaml}', IN_NAME)];
}

function withVersion(glob: string, places: RegExp): [path: string, text: string][] {
  const { version } = manifestIn('.');
  return globSync(glob, { cwd: ROOT })
    .filter((path) => readText(path).search(places) >= 0)
    .map((path) => [path, readText(path).replace(places, version)]);
}
