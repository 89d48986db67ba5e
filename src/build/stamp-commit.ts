/**
 * The last step of a build: records the commit in `dist`, because neither the package nor the image
 * has `.git`. An argument gives the commit, for sources that are no checkout.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUILD, COMMIT_FILE } from '../lib/build-info.ts';

const [given = ''] = process.argv.slice(2);
if (!/^([0-9a-f]{7,64})?$/.test(given)) throw new Error(`the commit "${given}" is not 7 to 64 hexadecimal digits`);
writeFileSync(join('dist', COMMIT_FILE), `${given === '' ? BUILD.commit : given}\n`);
