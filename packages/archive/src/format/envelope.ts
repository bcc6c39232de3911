// What surrounds the content of every file of an archive; README.md of this package describes the format.
import { createCipheriv, createDecipheriv, randomFillSync } from 'node:crypto';
import { promisify } from 'node:util';
import {
  brotliCompress,
  brotliCompressSync,
  brotliDecompress,
  brotliDecompressSync,
  constants,
  crc32,
} from 'node:zlib';
import { BackupError } from '../backup-error.ts';
import type { ArchiveKey } from './archive-key.ts';

/** The latest format that this version reads. */
export const archiveFormat = 2;

/** A file, as its envelope and its errors know it. */
export interface FileIdentity {
  /** The name within the archive. */
  readonly name: string;
  /** The archive's URL. */
  readonly url: string;
  readonly key: ArchiveKey | undefined;
  /** As in `ArchiveAccess`. */
  readonly inlineBytes?: number | undefined;
}

const firstLine = Buffer.from('FLOTILLA ARCHIVE\n');
const formatAt = firstLine.length;
const isEncryptedAt = formatAt + 2;
const plainHeaderBytes = isEncryptedAt + 1;
const saltAt = plainHeaderBytes + 8;
const encryptedHeaderBytes = saltAt + 24;
const tagBytes = 16;
const checksumBytes = 4;
/** Each file has a key of its own, so the nonce need not vary. */
const nonce = Buffer.alloc(12);
/** Far more than a file has. */
const maxContentBytes = 256 * 1024 * 1024;
/** Less than this is not worth the way to another thread. */
const defaultInlineBytes = 32 * 1024;

/** The bytes of a file with the given content. A file has the earliest `format` that can hold it, so that earlier releases read what they can. */
export async function seal(
  content: Uint8Array,
  format: number,
  { inlineBytes, key, name }: FileIdentity,
): Promise<Buffer> {
  const header = Buffer.alloc(key === undefined ? plainHeaderBytes : encryptedHeaderBytes);
  firstLine.copy(header);
  header.writeUInt16BE(format, formatAt);
  const compressed = await compress(content, inlineBytes);
  if (key === undefined) return withChecksum(name, [header, compressed]);
  header[isEncryptedAt] = 1;
  key.fingerprint.copy(header, plainHeaderBytes);
  randomFillSync(header, saltAt);
  const cipher = createCipheriv('aes-256-gcm', key.derive(header.subarray(saltAt)), nonce);
  cipher.setAAD(Buffer.concat([header, Buffer.from(name)]));
  return withChecksum(name, [header, cipher.update(compressed), cipher.final(), cipher.getAuthTag()]);
}

/** The content of a file. @throws {BackupError} `backupDamaged` or `wrongKey`. */
export async function unseal(stored: Uint8Array, file: FileIdentity): Promise<Buffer> {
  const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const end = bytes.length - checksumBytes;
  if (end < plainHeaderBytes) throw damagedFile(file, 'it was cut off');
  if (crc32(bytes.subarray(0, end), crc32(file.name)) !== bytes.readUInt32BE(end)) {
    throw damagedFile(file, 'its checksum is wrong');
  }
  const format = bytes.readUInt16BE(formatAt);
  if (format > archiveFormat) {
    const text = `${pathOf(file)} is of a later version: its format is ${format}, this version reads ${archiveFormat}`;
    throw new BackupError('backupDamaged', text);
  }
  const refusal = keyRefusal(bytes, file);
  if (refusal !== undefined) throw new BackupError('wrongKey', refusal);
  try {
    const { inlineBytes, key, name } = file;
    const compressed = key ? decrypt(bytes.subarray(0, end), key, name) : bytes.subarray(plainHeaderBytes, end);
    return await decompress(compressed, inlineBytes);
  } catch {
    throw damagedFile(file, 'its content was changed');
  }
}

/** The error for a file that is not as it was written. */
export function damagedFile(file: Omit<FileIdentity, 'key'>, reason: string): BackupError {
  return new BackupError('backupDamaged', `${pathOf(file)} is damaged: ${reason}`, { file: file.name });
}

/** The error for a file that an archive should have. */
export function missingFile(file: Omit<FileIdentity, 'key'>): BackupError {
  return new BackupError('backupDamaged', `${pathOf(file)} is missing`, { file: file.name });
}

function pathOf({ name, url }: Omit<FileIdentity, 'key'>): string {
  return `${url}/${name}`;
}

/** A file without encryption is refused where a key is given, since anybody could have written it. */
function keyRefusal(bytes: Buffer, { key, url }: FileIdentity): string | undefined {
  if (bytes[isEncryptedAt] === 0) return key && `the archive ${url} is not encrypted, but a key file was given`;
  if (key === undefined) return `the archive ${url} is encrypted; give its key file`;
  const isSame = key.adopts(bytes.subarray(plainHeaderBytes, saltAt));
  return isSame ? undefined : `the archive ${url} is encrypted with another key than that of the key file`;
}

function decrypt(bytes: Buffer, key: ArchiveKey, name: string): Buffer {
  const header = bytes.subarray(0, encryptedHeaderBytes);
  const options = { authTagLength: tagBytes };
  const decipher = createDecipheriv('aes-256-gcm', key.derive(header.subarray(saltAt)), nonce, options);
  decipher.setAAD(Buffer.concat([header, Buffer.from(name)]));
  decipher.setAuthTag(bytes.subarray(-tagBytes));
  const content = decipher.update(bytes.subarray(encryptedHeaderBytes, -tagBytes));
  decipher.final();
  return content;
}

/** The checksum begins with the file's name, so that no file can stand in the place of another. */
function withChecksum(name: string, pieces: readonly Uint8Array[]): Buffer {
  let checksum = crc32(name);
  for (const piece of pieces) if (piece.length > 0) checksum = crc32(piece, checksum);
  const end = Buffer.allocUnsafe(checksumBytes);
  end.writeUInt32BE(checksum);
  return Buffer.concat([...pieces, end]);
}

async function compress(content: Uint8Array, inlineBytes = defaultInlineBytes): Promise<Buffer> {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 1 };
  if (content.length < inlineBytes) return brotliCompressSync(content, { params });
  return promisify(brotliCompress)(content, { params, chunkSize: 1024 * 1024 });
}

async function decompress(compressed: Uint8Array, inlineBytes = defaultInlineBytes): Promise<Buffer> {
  const maxOutputLength = maxContentBytes;
  if (compressed.length < inlineBytes) return brotliDecompressSync(compressed, { maxOutputLength });
  return promisify(brotliDecompress)(compressed, { maxOutputLength, chunkSize: 1024 * 1024 });
}
