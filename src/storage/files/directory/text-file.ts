/**
 * Small text files that are read and replaced as a whole.
 */
import type { FileSystem } from '../file-system.ts';

/** One file of a directory. */
export interface TextFile {
  /** Null if the file does not exist. */
  read(): Promise<string | null>;
  /**
   * Replaces the whole file. Durable when it resolves. After a crash, the file has either the old
   * or the new text.
   */
  write(text: string): Promise<void>;
}

/**
 * The file `name` in the existing directory `path`. While it is written, `name`.new exists next to
 * it.
 */
export function textFile(fileSystem: FileSystem, path: string, name: string): TextFile {
  const location = `${path}/${name}`;
  const next = `${path}/${name}.new`;
  return {
    read: async () => ((await fileSystem.exists(location)) ? readText(fileSystem, location) : null),
    write: async (text) => {
      await fileSystem.unlink(next);
      const file = await fileSystem.open(next, 'create');
      try {
        await file.write([new TextEncoder().encode(text)], 0);
        await file.datasync();
      } finally {
        await file.close();
      }
      await fileSystem.rename(next, location);
      await fileSystem.syncDirectory(path);
    },
  };
}

async function readText(fileSystem: FileSystem, path: string): Promise<string> {
  const file = await fileSystem.open(path, 'read');
  try {
    const bytes = new Uint8Array(await file.size());
    const count = await file.read(bytes, 0);
    return new TextDecoder().decode(bytes.subarray(0, count));
  } finally {
    await file.close();
  }
}
