/**
 * Certificates that can change while connections use them. Knows no files and no protocol.
 */

/** Certificates and a key, in PEM. */
export interface TlsMaterial {
  /** This side's certificate, followed by its intermediate certificates. */
  readonly cert: Buffer;
  /** Its private key. */
  readonly key: Buffer;
  /**
   * Authorities that the other side's certificate is checked against. Null: it needs no
   * certificate.
   */
  readonly ca: Buffer | null;
}

/** Supplies the certificates of new connections. */
export interface TlsSource {
  /** The certificates for a connection that is opened now. */
  readonly current: TlsMaterial;
  /** Calls `listener` after each change, until the returned function is called. */
  onChange(listener: () => void): () => void;
}
