/**
 * Certificates for servers and members that tests start.
 */
import type { TlsMaterial, TlsSource } from '../../../src/runtime/net/tls/tls-source.ts';

/** Certificates that never change. */
export function fixedTls(current: TlsMaterial): TlsSource {
  return { current, onChange: () => () => undefined };
}
