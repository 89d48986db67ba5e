/**
 * Shows the progress of a search on standard error, and how to resume one that has ended early.
 */
import { unescape } from 'node:querystring';
import type { SearchProgress, StoreIdentity } from '../../client/index.ts';
import { KEY_WARNINGS } from '../../domain/query/key-warnings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { timeLeft } from '../../lib/text/quantities.ts';
import { progressBar } from '../progress.ts';
import { StatusLine } from '../status-line.ts';
import { grouped } from '../table.ts';
import type { Terminal } from '../terminal.ts';
import type { SearchFlags } from './search-flags.ts';

/** After this time, or at once with `--where`, a search prints which index would help. */
const ADVICE_MILLIS = 2000;

/** Displays its line until {@link end}. */
export class SearchStatus {
  readonly #terminal: Terminal;
  readonly #line: StatusLine;
  readonly #hasFromTime: boolean;
  readonly #startedAt: number;
  #progress: SearchProgress | null = null;
  #adviseAt: number;

  constructor(terminal: Terminal, flags: SearchFlags & { readonly fromTime?: string }) {
    this.#hasFromTime = flags.fromTime !== undefined;
    this.#terminal = terminal;
    this.#startedAt = terminal.clock.monotonicMillis();
    this.#adviseAt = this.#startedAt + ((flags.where ?? flags.whereMetadata) === undefined ? ADVICE_MILLIS : 0);
    this.#line = new StatusLine({ clock: terminal.clock, stream: terminal.stderr }, () => this.#text());
  }

  /** Takes the progress, whose events must have been printed. */
  readonly update = (progress: SearchProgress): void => {
    this.#progress = progress;
    if (progress.advice === undefined || this.#terminal.clock.monotonicMillis() < this.#adviseAt) return;
    this.#adviseAt = Infinity;
    // The command has warned of the keys when it read its flags.
    if (KEY_WARNINGS.includes(progress.advice)) return;
    this.#line.clear();
    this.#terminal.stderr.write(`${progress.advice}\n`);
  };

  /** Makes room for an event on the same terminal. */
  clear(): void {
    if (this.#terminal.stdout.isTTY === true) this.#line.clear();
  }

  /** Removes the line. With `offersResume`, says how to resume a search that is incomplete. */
  end(offersResume: boolean): void {
    this.#line.dismiss();
    const { next = null, store = null } = this.#progress ?? {};
    if (!offersResume || next === null || store === null) return;
    const flags = `--from ${next} --store ${shellWord(store.clusterId)}:${shellWord(store.lineage)}`;
    const replaced = this.#hasFromTime ? ' instead of --from-time' : '';
    this.#terminal.stderr.write(`the search is incomplete; resume it with ${flags}${replaced}\n`);
  }

  #text(): string {
    const { examined = 0, remaining = 0 } = this.#progress ?? {};
    if (examined === 0) return 'searching';
    const total = examined + remaining;
    const left = timeLeft(((this.#terminal.clock.monotonicMillis() - this.#startedAt) / 1000) * (remaining / examined));
    return `${progressBar(examined / total)} ${left}, searched ${grouped(examined)} of ${grouped(total)} events`;
  }
}

/** Reads the value of `--store`. Throws a CommandFailure. */
export function storeOf(text: string): StoreIdentity {
  const [, clusterId, lineage = ''] = /^(.+):([^:]+)$/u.exec(text) ?? [];
  if (clusterId === undefined)
    throw new CommandFailure(`--store: "${text}" is not like cluster-id:lineage`, EXIT.usage);
  return { clusterId: unescape(clusterId), lineage: unescape(lineage) };
}

/** A cluster id may be any text, so all that a shell would interpret is percent-encoded. */
function shellWord(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*~]/gu, (sign) => `%${sign.charCodeAt(0).toString(16)}`);
}
