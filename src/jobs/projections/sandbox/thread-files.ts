/**
 * The files that the thread needs. The client package replaces this module with their contents.
 */
import { readFileSync } from 'node:fs';
import { extname } from 'node:path';

/** The thread's module, or its code. */
export const entry: URL | string = new URL(`thread-main${extname(import.meta.filename)}`, import.meta.url);

/** QuickJS, compiled to WebAssembly. */
export const wasm: Uint8Array = readFileSync(new URL(import.meta.resolve('quickjs-wasi/quickjs.wasm')));
