import { join } from 'node:path';
import { numberedName } from '../level-format/manifest.ts';

/** The paths of one database's files; `database-files.ts` says what they are. */
export class DatabasePaths {
  readonly directory: string;
  readonly current: string;
  readonly syncedLog: string;
  readonly checksums: string;
  readonly damage: string;
  readonly unverified: string;
  readonly scrubbed: string;
  readonly links: string;
  readonly originals: string;

  constructor(directory: string) {
    this.directory = directory;
    this.current = join(directory, 'CURRENT');
    this.syncedLog = join(directory, 'SYNCED-LOG');
    this.checksums = join(directory, 'CHECKSUMS');
    this.damage = join(directory, 'DAMAGE');
    this.unverified = join(directory, 'UNVERIFIED');
    this.scrubbed = join(directory, 'SCRUBBED');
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
