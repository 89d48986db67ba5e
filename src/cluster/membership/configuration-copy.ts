/**
 * A copy of the configuration in a file of its own. A member whose state cannot be opened still
 * finds the other members with it, and reports its damage to them.
 *
 * Format: the checksum of the rest in 8 hexadecimal digits, a space, and the configuration as the
 * state has it. The copy may be older than the state; it is never used in place of a sound one.
 */
import { textChecksum } from '../../lib/text/checked-json.ts';
import type { TextFile } from '../../storage/files/directory/text-file.ts';
import type { Configuration } from './configuration.ts';
import { decodeConfiguration, encodeConfiguration, memberIds } from './configuration.ts';

/** Its name in the data directory. */
export const CONFIGURATION_FILE = 'configuration.json';

const CHECKSUM_DIGITS = 8;

export class ConfigurationCopy {
  readonly #file: TextFile;
  #writing: Promise<void> = Promise.resolve();
  /** What {@link read} returned, until the state has the same keys. */
  #ahead: Configuration | null = null;
  #keyStep = 0;

  constructor(file: TextFile) {
    this.#file = file;
  }

  /**
   * Returns null when there is no copy, when it is damaged, and when member `id` is not in it: then
   * an earlier member wrote it.
   */
  async read(id: number): Promise<Configuration | null> {
    const text = await this.#file.read();
    if (text === null) return null;
    const content = text.slice(CHECKSUM_DIGITS + 1);
    if (textChecksum(content) !== text.slice(0, CHECKSUM_DIGITS)) return null;
    let configuration: Configuration;
    try {
      configuration = decodeConfiguration(new TextEncoder().encode(content));
    } catch {
      // A later version has written it.
      return null;
    }
    if (!memberIds(configuration.confState).has(id)) return null;
    this.#ahead = configuration;
    this.#keyStep = stepOf(configuration);
    return configuration;
  }

  /**
   * The copy, while its keys are newer than those of the state. A crash of the machine may set the
   * state back, and the other members may have dropped its old key since. Null: the state has the
   * newest keys.
   */
  get ahead(): Configuration | null {
    return this.#ahead;
  }

  /** Step of the newest keys that are durable here; see `ClusterSecrets.keyStep`. */
  get keyStep(): number {
    return this.#keyStep;
  }

  /**
   * Replaces the copy, after all earlier calls, unless it has newer keys. Resolves when it is
   * durable.
   */
  write(configuration: Configuration): Promise<void> {
    const step = stepOf(configuration);
    if (configuration.clusterId === null) return this.#writing;
    if (this.#ahead !== null && stepOf(this.#ahead) > step) return this.#writing;
    this.#ahead = null;
    this.#writing = this.#writing.then(async () => {
      const content = new TextDecoder().decode(encodeConfiguration(configuration));
      const text = `${textChecksum(content)} ${content}`;
      if ((await this.#file.read()) !== text) await this.#file.write(text);
      this.#keyStep = step;
    });
    return this.#writing;
  }

  /** Resolves when no write is in progress. Rejects when one has failed. */
  settled(): Promise<void> {
    return this.#writing;
  }
}

function stepOf({ secrets }: Configuration): number {
  return secrets.keyStep ?? 0;
}
