/**
 * Plants the fault named by PLANTED_FAULT into the source while it is loaded. Load this module
 * before a program with `node --import`. Nothing in `src` knows of it. Throws if the code of the
 * fault is missing, and makes the process fail if the file was never loaded.
 */
import { registerHooks } from 'node:module';

import { findPlace, readSources, replaceCode } from './place.ts';
import { FAULTS } from './table.ts';

const ROOT = new URL('../../../', import.meta.url).href;
const name = process.env['PLANTED_FAULT'];
const fault = FAULTS.find((candidate) => candidate.name === name);
if (fault === undefined) throw new Error(`there is no fault with the name PLANTED_FAULT=${name ?? ''}`);
const { path } = findPlace(fault.find, readSources());

let planted = false;

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (url !== ROOT + path || loaded.source == null) return loaded;
    planted = true;
    const text = typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source);
    return { ...loaded, source: replaceCode(text, fault.find, fault.replace) };
  },
});

process.on('exit', () => {
  if (planted) return;
  console.error(`the fault ${fault.name} was not planted: ${path} was not loaded`);
  process.exitCode = 2;
});
