/**
 * Text to copy, and the CLI command of a view.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { commandLine } from '../core/command.ts';
import type { Command } from '../core/command.ts';
import { useSession } from '../core/rights.ts';
import { Dialog } from './dialog.tsx';

const DEFAULT_ADDRESS = '127.0.0.1:4000';
const ALIAS = `alias graveyar="node '$PWD/src/main.ts'"`;

/** A button that copies a text, and says so until it loses the focus. */
export function CopyButton({ label, text }: { label: string; text: () => string }): VNode {
  const [outcome, setOutcome] = useState<string | null>(null);
  const onClick = (): void => void copy(text()).then((isCopied) => setOutcome(isCopied ? 'Copied' : 'Not allowed'));
  return (
    <button type="button" aria-live="polite" onClick={onClick} onBlur={() => setOutcome(null)}>
      {outcome ?? label}
    </button>
  );
}

/** Returns whether the browser allowed the copy. */
async function copy(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const fill = (event: ClipboardEvent): void => {
      event.clipboardData?.setData('text/plain', text);
      event.preventDefault();
    };
    document.addEventListener('copy', fill);
    // oxlint-disable-next-line typescript/no-deprecated -- Plain HTTP has no other way to copy.
    const isCopied = document.execCommand('copy');
    document.removeEventListener('copy', fill);
    return isCopied;
  }
}

/** Text with a button that copies it. */
export function Copyable({ text }: { text: string }): VNode {
  return (
    <div class="copyable">
      <code>{text}</code>
      <CopyButton key={text} label="Copy" text={() => text} />
    </div>
  );
}

/** A command for this member and this user. It never contains a secret. */
export function CommandLine({ command }: { command: Command }): VNode {
  const { endpoint, user, by } = useSession();
  const connection = { address: endpoint !== DEFAULT_ADDRESS && endpoint, username: by === 'password' && user };
  return (
    <>
      <Copyable text={commandLine({ ...command, flags: { ...command.flags, ...connection } })} />
      <CommandSetUp />
    </>
  );
}

/** Names the alias and the environment variables that a command needs. */
function CommandSetUp(): VNode {
  const { tls, by, authentication } = useSession();
  const secret = by === 'password' ? 'GRAVEYAR_PASSWORD' : 'GRAVEYAR_TOKEN';
  const variables = [...(tls ? ['GRAVEYAR_CLIENT_TLS_CA'] : []), ...(authentication ? [secret] : [])];
  return (
    <p class="note">
      {variables.length > 0 && `Set ${variables.join(' and ')} first. `}
      If you have started the server with <code>npm start</code>, define the command in that directory:{' '}
      <code class="alias">{ALIAS}</code>
    </p>
  );
}

interface CommandButtonProps {
  readonly command: Command;
  readonly onOpen?: () => void;
  readonly children?: ComponentChildren;
}

/** A button that shows a command; its children explain it. */
export function CommandButton({ command, onOpen, children }: CommandButtonProps): VNode {
  const [isOpen, setOpen] = useState(false);
  const open = (): void => {
    onOpen?.();
    setOpen(true);
  };
  return (
    <>
      <button type="button" class="cli" onClick={open}>
        CLI command
      </button>
      {isOpen && (
        <Dialog title="The same in a shell" onClose={() => setOpen(false)}>
          <CommandLine command={command} />
          {children}
        </Dialog>
      )}
    </>
  );
}
