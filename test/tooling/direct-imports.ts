/**
 * Preloaded into the processes of tests. For each import, Node checks the path and looks for the
 * nearest package.json, which is a quarter of the time that loading the server takes. Our relative
 * imports name their files exactly, and all of those are ES modules.
 */
import { registerHooks } from 'node:module';

registerHooks({
  resolve(specifier, context, next) {
    if (!specifier.startsWith('.') || !specifier.endsWith('.ts')) return next(specifier, context);
    return { url: new URL(specifier, context.parentURL).href, format: 'module-typescript', shortCircuit: true };
  },
});
