/**
 * The licenses that must accompany a bundle.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { manifestIn, readText, ROOT } from './checkout.ts';

/**
 * Returns the version and the license of each library among `inputs`, the paths of the bundled
 * files.
 */
export function notices(inputs: readonly string[]): string {
  const folders = new Set(inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []));
  const sections = [...folders].sort().map((folder) => {
    const { name, version, license = '' } = manifestIn(folder);
    const texts = readdirSync(join(ROOT, folder)).filter((file) => /^(licen[sc]e|notice)/i.test(file));
    return [`# ${name} ${version} (${license})`, ...texts.map((file) => readText(folder, file))].join('\n\n');
  });
  return sections.join('\n\n');
}
