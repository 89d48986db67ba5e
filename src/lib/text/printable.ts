/**
 * Escapes what would control a terminal or reorder the text on it: the C0 and C1 controls, the
 * controls of bidirectional text, and the separators of lines and paragraphs.
 *
 * The escapes are those of JSON, so the result of `JSON.stringify` keeps its value.
 */

const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029\u206a-\u206f]/gu;

/** Returns the text as one line: a newline becomes `\n`, ESC becomes `\u001b`. */
export function printable(text: string): string {
  return text.replace(CONTROL, escaped);
}

/** Like {@link printable}, but newlines and tabs stay. */
export function printableLines(text: string): string {
  return text.replace(CONTROL, (control) => (control === '\n' || control === '\t' ? control : escaped(control)));
}

function escaped(control: string): string {
  // JSON escapes only the characters below the space.
  if (control < ' ') return JSON.stringify(control).slice(1, -1);
  return `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
