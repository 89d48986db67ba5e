/**
 * Hands a file to the browser.
 */

/** Saves the bytes as a download. Their type keeps the browser from showing them as a page. */
export function download(name: string, chunks: Uint8Array<ArrayBuffer>[]): void {
  const href = URL.createObjectURL(new Blob(chunks, { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
