/**
 * The forms in which editors and shells save the same text.
 */

/** The bytes of each form, by its name. `text` has LF as its line end, and none at its end. */
export function savedForms(text: string): readonly (readonly [name: string, bytes: Buffer])[] {
  const windows = `${text}\n`.replaceAll('\n', '\r\n');
  return [
    ['no line end', Buffer.from(text)],
    ['a line end', Buffer.from(`${text}\n`)],
    ['blank lines', Buffer.from(`\n${text}\n\n \t\n`)],
    ['CRLF', Buffer.from(`${windows}\r\n`)],
    ['a byte order mark', Buffer.from(`\ufeff${windows}`)],
    ['UTF-16 LE', Buffer.from(`\ufeff${windows}`, 'utf16le')],
    ['UTF-16 BE', Buffer.from(`\ufeff${windows}`, 'utf16le').swap16()],
    ['UTF-16 without a mark', Buffer.from(windows, 'utf16le')],
  ];
}
