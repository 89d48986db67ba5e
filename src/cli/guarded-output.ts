/**
 * The one place that the output of all commands passes. It escapes control characters, so that no
 * stored text controls the terminal, whichever command or error prints it.
 *
 * Data for programs stays exact: bytes, and JSON lines that go to a pipe or a file, because
 * `import` must get the data of an event as it was stored.
 */
import { printableLines } from '../lib/text/printable.ts';
import type { Terminal } from './terminal.ts';

type Output = Terminal['stdout'];

const originals = new WeakMap<object, object>();

/** Returns the terminal with both output streams guarded. */
export function withGuardedOutput(terminal: Terminal): Terminal {
  const { stdout, stderr } = terminal;
  const isData = (text: string): boolean => stdout.isTTY !== true && text.startsWith('{"');
  return { ...terminal, stdout: guarded(stdout, isData), stderr: guarded(stderr, () => false) };
}

/**
 * Returns the stream behind a guarded one, to move the cursor. The caller escapes all text itself.
 */
export function unguarded<Stream extends object>(stream: Stream): Stream {
  return (originals.get(stream) as Stream | undefined) ?? stream;
}

/** Returns a proxy, because a second stream would have its own buffer, errors and back-pressure. */
function guarded(stream: Output, isData: (text: string) => boolean): Output {
  const write = (chunk: unknown, ...rest: []): boolean =>
    stream.write(typeof chunk === 'string' && !isData(chunk) ? printableLines(chunk) : chunk, ...rest);
  const proxy = new Proxy(stream, {
    get(target, key): unknown {
      const value: unknown = key === 'write' ? write : Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  originals.set(proxy, stream);
  return proxy;
}
