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

/** The memory of the thread while scripts exceed their limits. Each script adds 1 MiB. */
export const SANDBOX_BYTES = 128 * MiB;

/** The scripts of one server or command. */
export class Sandbox {
  readonly #thread: ScriptThread;
  readonly #open = new Set<number>();
  #nextId = 0;

  /** `seconds`: the time limit for one event. */
  constructor(seconds: number = scriptLimits.seconds) {
    this.#thread = new ScriptThread(seconds);
  }

  /** Checks and loads a script in JavaScript or TypeScript. Throws INVALID_ARGUMENT. */
  async load(text: string): Promise<Script> {
    validateText(text, 1, scriptLimits.scriptBytes, () => 'script');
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
