/**
 * The names in a client certificate that a user may have: DNS names and e-mail addresses of the
 * subject's alternative names, then the subject's common name.
 */
import type { Call } from '../calls/call.ts';

/** Empty if the client has presented no certificate that a trusted authority has signed. */
export function certificateNames({ certificate }: Call): readonly string[] {
  if (certificate === undefined) return [];
  const { subject, subjectaltname = '' } = certificate as {
    readonly subject?: { readonly CN?: string | readonly string[] };
    readonly subjectaltname?: string;
  };
  // Node quotes names with special characters, and escapes commas in them. No user has such a name.
  const names = subjectaltname.split(', ').flatMap((entry) => /^(?:DNS|email):([^"]+)$/.exec(entry)?.[1] ?? []);
  const common = subject?.CN;
  return typeof common === 'string' ? [...names, common] : names;
}
