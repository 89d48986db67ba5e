/**
 * The field for a script. It loads CodeMirror, which is larger than the rest of the page.
 */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { errorMessage } from '../../../lib/error-message.ts';
import { Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { sleep } from '../time.ts';
import type * as CodeMirror from './code-mirror.ts';

const LOAD_SECONDS = 30;

interface ScriptFieldProps {
  /** The field keeps the text and the listener that it has got first. */
  text: string;
  onChange: (text: string) => void;
  /** The line of an error, counted from 1. */
  marked: number | undefined;
}

/** Shows the editor, or why it is missing. An editor that arrives late replaces that message. */
export function ScriptField({ text, onChange, marked }: ScriptFieldProps): VNode {
  const host = useRef<HTMLDivElement>(null);
  const [{ editor, failure }, setLoaded] = useState<{ editor?: CodeMirror.CodeEditor; failure?: string }>({});
  useEffect(() => {
    const settled = new AbortController();
    sleep(LOAD_SECONDS * 1000, settled.signal).then(
      () => setLoaded({ failure: `editor.js has not arrived within ${LOAD_SECONDS} seconds` }),
      () => undefined,
    );
    import(new URL('editor.js', import.meta.url).href)
      .then(({ openEditor }: typeof CodeMirror) => {
        if (host.current !== null) setLoaded({ editor: openEditor(host.current, text, onChange) });
      })
      .catch((error: unknown) => setLoaded({ failure: errorMessage(error) }))
      .finally(() => settled.abort());
  }, []);
  useEffect(() => () => editor?.destroy(), [editor]);
  useEffect(() => editor?.mark(marked), [editor, marked]);
  return (
    <>
      {failure !== undefined && (
        <Notice tone="bad" title="The editor could not be loaded">
          <Text of={failure} />. Check that the member runs, and that any proxy passes this file. Then reload the page,
          which keeps your unsaved changes.
        </Notice>
      )}
      {editor === undefined && failure === undefined && <p class="loading">Loading the editor…</p>}
      <div ref={host} class="card script" hidden={editor === undefined} />
    </>
  );
}
