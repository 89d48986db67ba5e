/**
 * Runs scripts where they can harm nothing: in QuickJS, inside WebAssembly, on a thread that
 * exists only while a script is loaded.
 */
import { StoreError } from '../../../domain/errors.ts';
import { invalidArgument, validateText } from '../../../domain/validate/validate-text.ts';
import { defined } from '../../../lib/assert.ts';
import { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import { MiB } from '../../../lib/sizes.ts';
import { LoadedScript } from './loaded-script.ts';
import { faultText, scriptLimits } from './script.ts';
import type { Script } from './script.ts';
import { ScriptThread } from './thread.ts';

/** The most memory that the thread takes, when a script is at its limits. */
const THREAD_BYTES = 128 * MiB;
/** The memory that each loaded script takes in addition to the thread. */
const SCRIPT_BYTES = 1 * MiB;
/** A sandbox without a budget has room for this many scripts. */
const DEFAULT_SCRIPTS = 1000;

export interface SandboxOptions {
  /** The time limit for one event. */
  readonly seconds?: number;
  /** Pays for the thread and the scripts, and for nothing else. */
  readonly budget?: ByteBudget | undefined;
  /** What the caller needs while any script is loaded. It is paid together with the thread. */
  readonly callerBytes?: number | undefined;
  /** Returns the memory limit, as text, that leaves so many bytes for scripts, or null. */
  readonly memoryFor?: ((bytes: number) => string | null) | undefined;
}

/** The scripts of one server or command. */
export class Sandbox {
  readonly #thread: ScriptThread;
  readonly #open = new Set<number>();
  readonly #budget: ByteBudget;
  readonly #fixedBytes: number;
  readonly #scriptsMax: number;
  readonly #memoryFor: SandboxOptions['memoryFor'];
  #nextId = 0;

  constructor({ seconds = scriptLimits.seconds, budget, callerBytes = 0, memoryFor }: SandboxOptions = {}) {
    this.#memoryFor = memoryFor;
    this.#fixedBytes = THREAD_BYTES + callerBytes;
    this.#budget = budget ?? new ByteBudget('scripts', this.#fixedBytes + DEFAULT_SCRIPTS * SCRIPT_BYTES);
    this.#scriptsMax = Math.max(0, Math.floor((this.#budget.limit - this.#fixedBytes) / SCRIPT_BYTES));
    this.#thread = new ScriptThread(seconds, this.#scriptsMax);
  }

  /**
   * Checks and loads a script in JavaScript or TypeScript. Throws INVALID_ARGUMENT, also if the
   * budget has no room for it and for `spare` more scripts.
   */
  async load(text: string, spare = 0, kurrentRules = false, isTrial = false): Promise<Script> {
    validateText(text, kurrentRules ? 0 : 1, scriptLimits.scriptBytes, () => 'script');
    this.checkRoom(this.#open.size, spare);
    const scriptId = this.#nextId++;
    this.#budget.charge(this.#nextScriptBytes);
    this.#open.add(scriptId);
    const close = (): void => {
      if (this.#open.delete(scriptId)) this.#budget.release(this.#nextScriptBytes);
      this.#thread.forget(scriptId, () => this.#open.size === 0);
    };
    try {
      const read = kurrentRules
        ? (await import('./kurrent/definition.ts')).readKurrentDefinition
        : (await import('./definition.ts')).readDefinition;
      const given = text
        .replace(/^\uFEFF/, '')
        .replace(/^#!/, '//')
        .replace(/\r\n?/g, '\n');
      const {
        values,
        fault,
        warnings = [],
      } = await this.#thread.ask({
        task: 'load',
        scriptId,
        code: given,
        kurrentRules,
        isTrial,
        sharedPartition: null,
        events: [],
        states: new Map(),
      });
      if (fault !== null) {
        const details = { field: 'script', line: fault.line ?? undefined };
        throw new StoreError('INVALID_ARGUMENT', `script: ${faultText(fault)}`, details);
      }
      const { code, calls } = defined(values[0], 'a loaded script');
      const definition = read(calls, code);
      const { sharedPartition } = definition;
      const script = new LoadedScript(
        definition,
        (request) => {
          const answer = this.#thread.ask({ ...request, scriptId, code, kurrentRules, isTrial, sharedPartition });
          // A fold that goes on after `close` loads the script again.
          if (!this.#open.has(scriptId)) close();
          return answer;
        },
        close,
      );
      for (const warning of warnings) script.warnings.add(warning);
      return script;
    } catch (error) {
      close();
      throw error;
    }
  }

  /** Throws INVALID_ARGUMENT unless one more script fits beside `count` others and `spare` more. */
  checkRoom(count: number, spare: number): void {
    const most = Math.max(0, this.#scriptsMax - spare);
    if (count < most) return;
    const problem = `cannot run, because the server's memory has no room for ${most === 0 ? 'scripts' : `more scripts than ${most}`}`;
    const size = this.#memoryFor?.(THREAD_BYTES + (count + 1 + spare) * SCRIPT_BYTES);
    const remedies =
      size === null ? [] : [`a server with ${size === undefined ? 'more' : `${size} of`} memory (--memory-limit)`];
    if (most > 0) remedies.push('fewer server projections');
    throw invalidArgument('script', problem, remedies.join(', or '));
  }

  get #nextScriptBytes(): number {
    return SCRIPT_BYTES + (this.#open.size === 0 ? this.#fixedBytes : 0);
  }

  /** Ends the thread at once. Running and later calls reject with NOT_SERVING. */
  close(): Promise<void> {
    return this.#thread.close();
  }
}
