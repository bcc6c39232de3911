import { hkdfSync } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { BackupError } from '../backup-error.ts';
import { decodeSavedText } from '../saved-text.ts';

const minBytes = 32;
const maxBytes = 4_096;
/** Names no command that makes a key: whoever has mistyped a path might run it, and overwrite the only key of an archive. */
const hint =
  'check the path: an archive needs the very key that it was begun with. For a new archive, see "Encryption" in docs/backup.md';

/** The secret with which an archive's files are encrypted. */
export class ArchiveKey {
  readonly #secrets: readonly Uint8Array[];
  #secret: Uint8Array;
  #fingerprint: Buffer;

  /** `otherForms` are the secrets that releases before 0.7 may have read from a file with the same key. */
  constructor(secret: Uint8Array, otherForms: readonly Uint8Array[] = []) {
    this.#secrets = [secret, ...otherForms];
    this.#secret = secret;
    this.#fingerprint = fingerprintOf(secret);
  }

  /** Eight bytes that tell this key from others, and nothing about it. */
  get fingerprint(): Buffer {
    return this.#fingerprint;
  }

  /**
   * Whether a file with this fingerprint was encrypted with some form of the key. The key keeps that form from then on. A writer reads the
   * last file before it writes one, so an archive keeps the form with which it was begun.
   */
  adopts(fingerprint: Uint8Array): boolean {
    if (this.#fingerprint.equals(fingerprint)) return true;
    const secret = this.#secrets.find((one) => fingerprintOf(one).equals(fingerprint));
    if (secret === undefined) return false;
    this.#secret = secret;
    this.#fingerprint = fingerprintOf(secret);
    return true;
  }

  /** The key of one file, for AES-256. */
  derive(salt: Uint8Array): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#secret, salt, 'flotilla archive file', 32));
  }
}

function fingerprintOf(secret: Uint8Array): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', 'flotilla archive fingerprint', 8));
}

/**
 * Reads a key file. A key of printable ASCII is the same however its file was saved: white space around it, a byte order mark and UTF-16 do
 * not count. Of any other key, only line ends at its end do not count.
 *
 * @throws {BackupError} `invalidSetting`.
 */
export async function readKeyFile(path: string): Promise<ArchiveKey> {
  const unreadable = (cause: NodeJS.ErrnoException): never => {
    throw new BackupError('invalidSetting', `cannot read the key file ${path}: ${cause.code}`, { hint });
  };
  // A device or a pipe might never end.
  const found = await stat(path).catch(unreadable);
  if (!found.isFile() || found.size < minBytes || found.size > maxBytes) {
    const text = `the key file ${path} must be a file of ${minBytes} to ${maxBytes} random bytes`;
    throw new BackupError('invalidSetting', text, { hint });
  }
  const content = await readFile(path).catch(unreadable);
  const literal = Buffer.from(content.toString('latin1').replace(/[\r\n]+$/, ''), 'latin1');
  const text = decodeSavedText(content).trim();
  if (text.length < minBytes || !/^[\x20-\x7e\t\r\n]*$/.test(text)) return new ArchiveKey(literal);
  return new ArchiveKey(Buffer.from(text.replaceAll('\r\n', '\n')), [literal, ...commonFormsOf(text)]);
}

/** So a clean copy of a key also opens the archives that an earlier release has begun with a file as people save it. */
function commonFormsOf(text: string): Buffer[] {
  const ends = ['', ' ', '  ', '   ', '\t'];
  const inUtf8 = ['', ' ', '\ufeff'].flatMap((start) => ends.map((end) => Buffer.from(start + text + end)));
  const inUtf16 = ['', '\r\n', '\n'].map((end) => Buffer.from(`\ufeff${text}${end}`, 'utf16le'));
  return [...inUtf8, ...inUtf16];
}
