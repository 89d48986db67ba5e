/**
 * Where the site's build reads and writes. Git ignores all that it writes.
 */
import { join } from 'node:path';
import { ROOT } from '../../src/build/checkout.ts';

export const MANUAL = join(ROOT, 'docs');
/** A copy of the manual, with the generated pages. It exists only during a build. */
export const PAGES = join(import.meta.dirname, '.cache/pages');
/** The folder of the SDK's reference, within {@link PAGES} and within the site. */
export const SDK_FOLDER = 'reference/sdk';
export const OUTPUT = join(import.meta.dirname, 'dist');
