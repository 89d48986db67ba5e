/**
 * Runs scripts where they can harm nothing: in QuickJS, inside WebAssembly, on a thread that
 * exists only while a script is loaded.
 */
import { invalidArgument, validateText } from '../../../domain/validate/validate-text.ts';
import { defined } from '../../../lib/assert.ts';
import { MiB } from '../../../lib/sizes.ts';
import { LoadedScript } from './loaded-script.ts';
import { faultText, scriptLimits } from './script.ts';
import type { Script } from './script.ts';
import { ScriptThread } from './thread.ts';

/** The thread takes up to 128 MiB, and 1 MiB for each script. A smaller server has no such room. */
const MEMORY_LIMIT_MIN = 512 * MiB;

export interface SandboxOptions {
  /** The time limit for one event. */
  readonly seconds?: number;
  /** The bytes that the whole process may use. Default: no limit. */
  readonly memoryLimit?: number;
}

/** The scripts of one server or command. */
export class Sandbox {
  readonly #thread: ScriptThread;
  readonly #open = new Set<number>();
  readonly #memoryLimit: number;
  #nextId = 0;

  constructor({ seconds = scriptLimits.seconds, memoryLimit = Infinity }: SandboxOptions = {}) {
    this.#memoryLimit = memoryLimit;
    this.#thread = new ScriptThread(seconds);
  }

  /** Checks and loads a script in JavaScript or TypeScript. Throws INVALID_ARGUMENT. */
  async load(text: string): Promise<Script> {
    validateText(text, 1, scriptLimits.scriptBytes, () => 'script');
    if (this.#memoryLimit < MEMORY_LIMIT_MIN) {
      const problem = `cannot run, because the server's memory limit is ${Math.floor(this.#memoryLimit / MiB)} MiB`;
      throw invalidArgument('script', problem, `a server with at least ${MEMORY_LIMIT_MIN / MiB} MiB`);
    }
    const scriptId = this.#nextId++;
    this.#open.add(scriptId);
    const close = (): void => {
      this.#open.delete(scriptId);
      this.#thread.forget(scriptId, () => this.#open.size === 0);
    };
    try {
      const { readDefinition } = await import('./definition.ts');
      const given = text.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n');
      const { values, fault } = await this.#thread.ask({
        task: 'load',
        scriptId,
        code: given,
        events: [],
        states: new Map(),
      });
      if (fault !== null) throw invalidArgument('script', faultText(fault));
      const { code, calls } = defined(values[0], 'a loaded script');
      return new LoadedScript(
        readDefinition(calls),
        (request) => {
          const answer = this.#thread.ask({ ...request, scriptId, code });
          // A fold that goes on after `close` loads the script again.
          if (!this.#open.has(scriptId)) close();
          return answer;
        },
        close,
      );
    } catch (error) {
      close();
      throw error;
    }
  }

  /** Ends the thread at once. Running and later calls reject with NOT_SERVING. */
  close(): Promise<void> {
    return this.#thread.close();
  }
}
