// The names in a database's directory. LevelDB ignores those that are not its own.

/** `lost` is what LevelDB's repair leaves. */
const levelName = /^(CURRENT|LOCK|LOG(\.old)?|MANIFEST-\d+|\d+\.(log|ldb|sst|dbtmp)|lost)$/;

/** The engine's own. Each may have a suffix, as a lock or a file that is being replaced has. */
const engineNames = [
  // Whether this engine was the last to open the database: level-repair.ts, directory-lock.ts.
  'LAST-SAFE-MANIFEST',
  // How much of the write-ahead log is durable: integrity/synced-log.ts.
  'SYNCED-LOG',
  // Empty; says that every value ends with a checksum: integrity/add-checksums.ts.
  'CHECKSUMS',
  // The damaged key ranges, while there are any: integrity/damage-file.ts.
  'DAMAGE',
  // Empty; says that LevelDB was given tables that were not verified: integrity/inspection.ts.
  'UNVERIFIED',
  // Hard links that keep tables until they are verified: integrity/table-links.ts.
  'verify',
  // Damaged files as they were found, until their ranges are repaired: integrity/table-repair.ts.
  'damaged',
  // Where deletes have piled up: reclaim/pile-file.ts.
  'DELETED-RANGES',
  // How far the scrub has come: integrity/scrub-place.ts.
  'SCRUBBED',
];

/** Whether a name in a database's directory is LevelDB's or the engine's. */
export function isDatabaseFile(name: string): boolean {
  return levelName.test(name.replace(/\.tmp$/, '')) || engineNames.includes(name.split('.')[0] as string);
}
