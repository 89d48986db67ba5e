/**
 * Text to copy, and the CLI command of a view.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { commandLine } from '../core/command.ts';
import type { Command } from '../core/command.ts';
import { useSession } from '../core/rights.ts';
import { Dialog } from './dialog.tsx';

const DEFAULT_ADDRESS = '127.0.0.1:4000';

/** Text with a button that copies it, or selects it if there is no clipboard, as on plain HTTP. */
export function Copyable({ text }: { text: string }): VNode {
  const code = useRef<HTMLElement>(null);
  const [last, setLast] = useState({ text: '', label: '' });
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      setLast({ text, label: 'Copied' });
    } catch {
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
      setLast({ text, label: 'Press Ctrl+C' });
    }
  };
  return (
    <div class="copyable">
      <code ref={code}>{text}</code>
      <button type="button" aria-live="polite" onClick={() => void copy()}>
        {last.text === text ? last.label : 'Copy'}
      </button>
    </div>
  );
}

/** A command for this member and this user. It never contains a secret. */
export function CommandLine({ command }: { command: Command }): VNode {
  const { endpoint, user, by } = useSession();
  const connection = { address: endpoint !== DEFAULT_ADDRESS && endpoint, username: by === 'password' && user };
  return <Copyable text={commandLine({ ...command, flags: { ...command.flags, ...connection } })} />;
}

/** A button that shows a command; its children explain it. */
export function CommandButton({ command, children }: { command: Command; children?: ComponentChildren }): VNode {
  const [isOpen, setOpen] = useState(false);
  const { tls, by, authentication } = useSession();
  const secret = by === 'password' ? 'GRAVEYAR_PASSWORD' : 'GRAVEYAR_TOKEN';
  const variables = [...(tls ? ['GRAVEYAR_CLIENT_TLS_CA'] : []), ...(authentication ? [secret] : [])];
  return (
    <>
      <button type="button" class="cli" onClick={() => setOpen(true)}>
        CLI command
      </button>
      {isOpen && (
        <Dialog title="The same in a shell" onClose={() => setOpen(false)}>
          <CommandLine command={command} />
          {children}
          {variables.length > 0 && <p class="note">Set {variables.join(' and ')} first.</p>}
        </Dialog>
      )}
    </>
  );
}
