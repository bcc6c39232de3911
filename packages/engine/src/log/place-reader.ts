import { DamageError } from '../integrity/damage.ts';
import { toEngineError } from '../level-failure.ts';
import { valueChecksum } from './log-format.ts';
import { segmentDamage } from './log-reader.ts';
import type { Place } from './segment.ts';

/**
 * Reads the value at a place of the log.
 *
 * @throws {DamageError} when the value has changed on the disk since the log was opened.
 */
export function readValue({ segment, position, length, checksum }: Place, path: string | undefined): Uint8Array {
  if (length === 0) return new Uint8Array(0);
  try {
    const value = segment.file.readSync(position, length);
    if (valueChecksum(value) === checksum) return value;
  } catch (error) {
    throw toEngineError(error, 'reading the log', path ?? 'memory');
  }
  const reason = `the value at byte ${position} does not match its checksum`;
  throw new DamageError([segmentDamage(path, segment.number, reason)], path);
}
