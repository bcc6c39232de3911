import { type ArchiveLimits, defaultArchiveLimits } from '@flotilla/archive';
import type { Random } from '@flotilla/runtime';

type SizeLimit = Extract<keyof ArchiveLimits, `${string}Bytes` | `bytesPer${string}`>;

/** Every threshold of size has tiny values here, so that a database of a few kilobytes lies on both sides of each. */
const sizes: Record<SizeLimit, readonly number[]> = {
  fileBytes: [700, 8_000],
  queueBytes: [2_000, 1_000_000],
  leastChangeBytes: [4_000, defaultArchiveLimits.leastChangeBytes],
  bytesPerFile: [0, 200],
  smallBackupBytes: [0, 0, 3_000, defaultArchiveLimits.smallBackupBytes],
  rawPageBytes: [1, 600, defaultArchiveLimits.rawPageBytes],
};

/** Draws the thresholds of size of an archive's writer. */
export function drawSizeLimits(random: Random): Pick<ArchiveLimits, SizeLimit> {
  const drawn = Object.entries(sizes).map(([name, values]) => [name, values[random.integer(0, values.length)]]);
  return Object.fromEntries(drawn);
}
