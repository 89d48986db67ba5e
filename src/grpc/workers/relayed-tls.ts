/**
 * The certificates of a worker. The main thread reads the files and decides when they change.
 */
import type { TlsMaterial, TlsSource } from '../../runtime/net/tls/tls-source.ts';
import type { ClonedTls } from './protocol.ts';

export class RelayedTls implements TlsSource {
  current: TlsMaterial;
  readonly #listeners = new Set<() => void>();

  constructor(material: ClonedTls) {
    this.current = restore(material);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** New connections use these certificates. */
  replace(material: ClonedTls): void {
    this.current = restore(material);
    for (const listener of this.#listeners) listener();
  }
}

/** The current certificates, for a worker. A clone of a view would include its whole buffer. */
export function cloneTls({ current: { cert, key, ca } }: TlsSource): ClonedTls {
  return { cert: new Uint8Array(cert), key: new Uint8Array(key), ca: ca === null ? null : new Uint8Array(ca) };
}

function restore({ cert, key, ca }: ClonedTls): TlsMaterial {
  return { cert: Buffer.from(cert), key: Buffer.from(key), ca: ca === null ? null : Buffer.from(ca) };
}
