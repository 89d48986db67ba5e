/**
 * Keeps piped input in a temporary file, so that an import can read it twice. The file has no name,
 * so no other process can open it, and it disappears with this one.
 */
import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { errorMessage } from '../../lib/error-message.ts';

const CHUNK_BYTES = 64 * 1024;

export class HeldInput {
  #file: FileHandle | null = null;
  /** The size of the input. It is null until the input has ended. */
  bytes: number | null = null;

  /** Waits for the end of the source. */
  async fill(source: AsyncIterable<Uint8Array>): Promise<void> {
    const path = join(tmpdir(), `graveyar-import-${randomUUID()}`);
    const file = (this.#file = await open(path, 'wx+', 0o600).catch(unwritable));
    await unlink(path).catch(unwritable);
    for await (const chunk of source) await file.writeFile(chunk).catch(unwritable);
    this.bytes = (await file.stat()).size;
  }

  /** Yields the input from its start. Readers do not disturb each other. */
  async *read(): AsyncGenerator<Uint8Array> {
    for (let position = 0; this.#file !== null;) {
      const { buffer, bytesRead } = await this.#file.read(Buffer.alloc(CHUNK_BYTES), { position });
      if (bytesRead === 0) return;
      position += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file?.close();
  }
}

function unwritable(cause: unknown): never {
  const problem = `cannot buffer the input in ${tmpdir()}, which the import does to apply ACLs before events: ${errorMessage(cause)}`;
  const advice = 'set TMPDIR to a directory with enough space, import a file, or see --unbuffered';
  throw new CommandFailure(`${problem}; ${advice}`, EXIT.disk, { cause });
}
