// The file `witness` beside a log's segments. Numbers are unsigned and big-endian.
//
//   "FLOTWIT" 01, sequence number (8), segment number (8), CRC32C of all before (4)
//
// Zeros in the place of the last records look like a write that a power cut has torn, or that never began. The witness tells them
// apart: it names a record that was durable. It is written after the record's sync and is never synced itself, so a power cut may
// leave an older one or none. That is only a weaker statement, never a wrong one.
import { copyToBuffer, crc32c } from '@flotilla/runtime';

/** The name of the witness's file. */
export const witnessName = 'witness';

const magic = Buffer.from('FLOTWIT\x01', 'latin1');
const checksumAt = 24;

/** A record that was durable, and the number of its segment. */
export interface Witness {
  readonly sequence: number;
  readonly segment: number;
}

const encoded = Buffer.alloc(checksumAt + 4, magic);
const fields = new DataView(encoded.buffer);
const checked = encoded.subarray(0, checksumAt);

/** The contents of the witness's file. */
export function encodeWitness({ sequence, segment }: Witness): Buffer {
  fields.setBigUint64(8, BigInt(sequence));
  fields.setBigUint64(16, BigInt(segment));
  fields.setUint32(checksumAt, crc32c(checked));
  return copyToBuffer(encoded);
}

/** `undefined` for a witness that is missing or damaged. */
export function decodeWitness(stored: Uint8Array | undefined): Witness | undefined {
  const bytes = Buffer.from(stored ?? []);
  if (bytes.length < checksumAt + 4 || !bytes.subarray(0, magic.length).equals(magic)) return undefined;
  if (crc32c(bytes.subarray(0, checksumAt)) !== bytes.readUInt32BE(checksumAt)) return undefined;
  return { sequence: Number(bytes.readBigUInt64BE(8)), segment: Number(bytes.readBigUInt64BE(16)) };
}
