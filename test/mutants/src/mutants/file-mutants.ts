import type { Mutant } from '../mutant.ts';

/** Bugs in the files of the raft log. */
export const fileMutants: readonly Mutant[] = [
  {
    id: 'torn-tail-taken-for-whole',
    description: 'a record that a power cut has torn is read as if it were whole',
    profile: 'crash',
    edits: [
      {
        module: 'engine/log/log-format',
        find: 'return crc32c(bytes.subarray(position + 4, end), salt) === bytes.readUInt32BE(position) ? end : undefined;',
        replace: 'return end;',
      },
    ],
  },
  {
    id: 'segment-name-not-synced',
    description: "the sync of the next segment's name is skipped at a segment's end",
    profile: 'crash',
    edits: [
      {
        module: 'engine/log/log-tail',
        find: 'this.#files.rename(temporary, name);\n        await this.#files.syncNames();',
        replace: 'this.#files.rename(temporary, name);',
      },
    ],
  },
  {
    id: 'old-segment-replayed',
    description: 'what a file held as an earlier segment is read again behind the records of the present one',
    profile: 'crash',
    edits: [
      { module: 'engine/log/log-tail', find: 'const salt = this.#files.newSalt();', replace: 'const salt = 1;' },
      {
        module: 'engine/log/log-tail',
        find: 'await fill(file, bytes, 0);',
        replace: 'await fill(file, bytes.subarray(0, 512), 0);',
      },
      {
        module: 'engine/log/log-format',
        find: 'if (end === undefined || sequenceAt(bytes, position) !== sequence)',
        replace: 'if (end === undefined)',
      },
    ],
  },
  {
    id: 'zeroed-records-taken-for-torn',
    description: 'zeros over several records pass for a torn tail, unless the very next record follows',
    profile: 'log-damage',
    edits: [{ module: 'engine/log/log-format', find: 'ahead > mostRecords', replace: 'ahead > 1' }],
  },
  {
    id: 'witness-not-written',
    description: 'nothing outside the segments says how far the log was synced',
    profile: 'log-damage',
    edits: [{ module: 'engine/log/log-engine', find: 'this.#files.writeWitness?.(', replace: 'void (' }],
  },
  {
    id: 'gap-between-segments-accepted',
    description: 'a segment may begin with a later record than the one that is next',
    profile: 'log-damage',
    edits: [{ module: 'engine/log/log-reader', find: 'first !== this.#next', replace: 'false' }],
  },
  {
    id: 'oldest-segment-not-missed',
    description: 'a log opens without its oldest segment',
    profile: 'log-damage',
    edits: [{ module: 'engine/log/log-reader', find: 'this.#reportMissing(needed);', replace: ';' }],
  },
  {
    id: 'log-damage-copied-forward',
    description: 'live data of an old segment are copied forward without being verified',
    profile: 'log-damage',
    edits: [
      {
        module: 'engine/log/log-engine',
        find: 'this.#builder.put(key, readValue(place, this.path));',
        replace: 'this.#builder.put(key, oldest.file.readSync(place.position, place.length));',
      },
    ],
  },
  {
    id: 'log-value-not-verified',
    description: 'a value that has changed under an open log is returned',
    profile: 'log-damage',
    edits: [{ module: 'engine/log/place-reader', find: 'valueChecksum(value) === checksum', replace: 'true' }],
  },
];
