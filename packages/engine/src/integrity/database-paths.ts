// What the engine keeps in a database's directory beside LevelDB's files. LevelDB ignores names that it does not know.
//
//   SYNCED-LOG     how much of the write-ahead log is durable                           synced-log.ts
//   CHECKSUMS      empty; says that every value ends with a checksum                    value-checksums.ts
//   DAMAGE         the damaged key ranges, while there are any                          damage-file.ts
//   UNVERIFIED     empty; says that LevelDB was given tables that were not verified      inspection.ts
//   verify/        hard links that keep tables until they are verified                  table-links.ts
//   damaged/       damaged files as they were found, until their ranges are repaired    table-repair.ts
import { join } from 'node:path';
import { numberedName } from '../level-format/manifest.ts';

/** The paths of one database's files. */
export class DatabasePaths {
  readonly directory: string;
  readonly current: string;
  readonly syncedLog: string;
  readonly checksums: string;
  readonly damage: string;
  readonly unverified: string;
  readonly links: string;
  readonly originals: string;

  constructor(directory: string) {
    this.directory = directory;
    this.current = join(directory, 'CURRENT');
    this.syncedLog = join(directory, 'SYNCED-LOG');
    this.checksums = join(directory, 'CHECKSUMS');
    this.damage = join(directory, 'DAMAGE');
    this.unverified = join(directory, 'UNVERIFIED');
    this.links = join(directory, 'verify');
    this.originals = join(directory, 'damaged');
  }

  table(number: number): string {
    return join(this.directory, numberedName(number, 'ldb'));
  }

  link(number: number): string {
    return join(this.links, numberedName(number, 'ldb'));
  }

  log(number: number): string {
    return join(this.directory, numberedName(number, 'log'));
  }
}
