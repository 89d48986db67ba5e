/**
 * Reads the subject alternative names of a certificate from the text that Node makes of them.
 *
 * Invariant: no part of one name is taken for another name. Node separates the names with commas,
 * and escapes the commas within a name.
 */

type NameKind = 'DNS' | 'IP Address' | 'email' | 'URI';

/**
 * Returns the names of these kinds, in the order of the certificate. It leaves out names that Node
 * has quoted for their special characters, because no host and no user has such a name.
 */
export function alternativeNames(text: string | undefined, kinds: readonly NameKind[]): string[] {
  return (text ?? '').split(', ').flatMap((entry) => {
    const kind = kinds.find((one) => entry.startsWith(`${one}:`));
    return kind === undefined || entry.includes('"') ? [] : entry.slice(kind.length + 1);
  });
}
