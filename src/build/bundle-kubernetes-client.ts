/**
 * Replaces the compiled `operator/kubernetes/client-library.ts` in `dist` by a bundle, so that the
 * operator runs where the Kubernetes client is not installed.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { ROOT } from './checkout.ts';
import { notices } from './notices.ts';

const { metafile } = await build({
  absWorkingDir: ROOT,
  entryPoints: ['operator/kubernetes/client-library.ts'],
  outdir: 'dist/operator/kubernetes',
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
writeFileSync(join(ROOT, 'dist/operator/kubernetes/NOTICE'), notices(Object.keys(metafile.inputs)));
