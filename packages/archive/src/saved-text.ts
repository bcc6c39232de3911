/** The text of a file as an editor or a shell of any platform has saved it. Windows' tools save UTF-16. A byte order mark is dropped. */
export function decodeSavedText(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  const ordered = mark === 'feff' ? Buffer.from(bytes.subarray(0, bytes.length - (bytes.length % 2))).swap16() : bytes;
  return new TextDecoder(mark === 'fffe' || mark === 'feff' ? 'utf-16le' : 'utf-8').decode(ordered);
}
