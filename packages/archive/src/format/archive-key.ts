import { hkdfSync } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { BackupError } from '../backup-error.ts';

const minBytes = 32;
const maxBytes = 4_096;
/** Names no command that makes a key: whoever has mistyped a path might run it, and overwrite the only key of an archive. */
const hint =
  'check the path: an archive needs the very key that it was begun with. For a new archive, see "Encryption" in docs/backup.md';

/** The secret with which an archive's files are encrypted. */
export class ArchiveKey {
  /** Eight bytes that tell this key from others, and nothing about it. */
  readonly fingerprint: Buffer;
  readonly #secret: Uint8Array;

  constructor(secret: Uint8Array) {
    this.#secret = secret;
    this.fingerprint = Buffer.from(hkdfSync('sha256', secret, '', 'flotilla archive fingerprint', 8));
  }

  /** The key of one file, for AES-256. */
  derive(salt: Uint8Array): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#secret, salt, 'flotilla archive file', 32));
  }
}

/** Reads a key file. Line ends at its end do not count, since editors add and remove them. @throws {BackupError} `invalidSetting`. */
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
  const content = await readFile(path, 'latin1').catch(unreadable);
  return new ArchiveKey(Buffer.from(content.replace(/[\r\n]+$/, ''), 'latin1'));
}
