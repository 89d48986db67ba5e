/**
 * Replaces the modules in `dist` that re-export a large library by bundles, so that those libraries
 * need not be installed.
 */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { ROOT } from './checkout.ts';
import { notices } from './notices.ts';

for (const entry of ['operator/kubernetes/client-library.ts', 'src/backup/targets/azure-library.ts']) {
  const outdir = join(ROOT, 'dist', dirname(entry));
  const { metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    outdir,
    bundle: true,
    platform: 'node',
    format: 'esm',
    minifyWhitespace: true,
    lineLimit: 120,
    preserveSymlinks: true,
    metafile: true,
    // Some of the bundled libraries are CommonJS, and require modules of Node.
    banner: { js: "const require = process.getBuiltinModule('module').createRequire(import.meta.url);" },
  });
  writeFileSync(join(outdir, 'NOTICE'), notices(Object.keys(metafile.inputs)));
}
