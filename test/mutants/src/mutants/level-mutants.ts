import type { Mutant } from '../mutant.ts';

function planted(id: string, description: string, module: string, find: string, replace: string): Mutant {
  return { id, description, profile: 'level-damage', edits: [{ module: `engine/integrity/${module}`, find, replace }] };
}

/** Bugs in the engine's defences against damage to LevelDB's files. */
export const levelMutants: readonly Mutant[] = [
  planted(
    'write-ahead-log-not-verified',
    'LevelDB is left to skip what it cannot read of its log',
    'structure-check',
    'await checkLogs(paths, logs, logNumber)',
    '[]',
  ),
  planted(
    'synced-length-not-noted',
    'nothing says how much of the write-ahead log is durable',
    'open-checked-level',
    '() => writer.note()',
    'undefined',
  ),
  planted(
    'tables-not-verified-at-start',
    'a start takes tables for verified that it has not read',
    'inspection',
    'await mendTable(paths, table, {',
    'void ({',
  ),
  planted(
    'damage-forgotten-at-restart',
    'an emptied block is not recorded on disk',
    'inspection',
    'await writeDamageFile(paths, list.all)',
    '',
  ),
  planted(
    'unverified-table-read',
    'a read does not verify the tables that the start has left out',
    'level-integrity',
    'this.#tables.verifyUnverified(range);',
    '',
  ),
  planted(
    'value-checksum-not-compared',
    'a value is returned whatever its checksum says',
    'value-checksums',
    'checksum >>> 0 === crc32c(value, crc32c(key))',
    'true',
  ),
  planted(
    'scrub-reads-nothing',
    'the scrub counts passes without reading a table',
    'table-watch',
    'of this.#place.beginPass(this.#live.read().values())) {',
    'of []) {',
  ),
  planted(
    'compacted-table-not-verified',
    'a table is forgotten once a compaction has copied it',
    'table-watch',
    '[...this.#linked, ...this.#live.read()]',
    'this.#live.read()',
  ),
];
