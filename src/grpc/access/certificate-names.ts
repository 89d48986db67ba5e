/**
 * The names in a client certificate that a user may have: DNS names and e-mail addresses of the
 * subject's alternative names, then the subject's common name.
 */
import { alternativeNames } from '../../runtime/net/tls/alternative-names.ts';
import type { Call } from '../calls/call.ts';

/** The list is empty only if the client has presented no certificate of a trusted authority. */
export function certificateNames({ certificate }: Call): readonly string[] {
  if (certificate === undefined) return [];
  const { subject, subjectaltname } = certificate as {
    readonly subject?: { readonly CN?: string | readonly string[] };
    readonly subjectaltname?: string;
  };
  // Of several common names, none counts: `CN=ann,CN=admin` may be a user within a group. No user
  // has the empty name.
  const common = typeof subject?.CN === 'string' ? subject.CN : '';
  return [...alternativeNames(subjectaltname, ['DNS', 'email']), common];
}

/** Explains each part of the certificate's subject that looks like a user's name, but is none. */
export function whyNamesAreIgnored({ certificate }: Call): readonly string[] {
  const { CN: common, emailAddress } = (certificate?.subject ?? {}) as Readonly<Record<string, unknown>>;
  const causes: string[] = [];
  if (Array.isArray(common))
    causes.push(`its subject has ${common.length} common names, so none of them is used as a user name`);
  if (emailAddress !== undefined) causes.push('the e-mail address in its subject is not used as a user name');
  return causes;
}
