import { firstWhere } from '@flotilla/runtime';
import type { ArchiveFiles } from '../archive-files.ts';
import { BackupError } from '../backup-error.ts';
import { damagedFile, missingFile } from '../format/envelope.ts';
import type { ChangeFileHeader, Manifest, Mark } from '../format/file-content.ts';
import { baseSequenceOf, changeFileOf, manifestFileOf } from '../format/file-names.ts';
import { lastReadable, unlessDamaged } from './last-file.ts';
import { readAhead } from './read-ahead.ts';

/** How far the changes that follow a full backup reach towards some time. */
export interface Reach {
  /** The last file whose marks are all up to that time; `undefined` if the file of the backup's first mark has later ones. */
  readonly last: ChangeFileHeader | undefined;
  /** What follows that file: one that can be read, of any chain; the error about one that cannot; or nothing. */
  readonly next: ChangeFileHeader | BackupError | undefined;
}

/** A Unix time within the files of one era. */
export interface Moment {
  readonly era: { readonly first: number; readonly last: number };
  readonly atMs: number;
}

/** Whether a mark of a file is no later than a moment. The order of the files decides between eras, and the clock within one. */
export function isUpTo({ atMs, era }: Moment, sequence: number, mark: Mark): boolean {
  return sequence < era.first || (sequence <= era.last && mark.timeMs <= atMs);
}

const manifestsAtOnce = 16;

/** What an archive has, as far as its names and manifests tell, and the files that were found to be missing or damaged. */
export class ArchiveCatalog {
  readonly files: ArchiveFiles;
  /** By the name of the file. A file that is noted here counts as unusable. */
  readonly damage: Map<string, BackupError> = new Map();
  /** The full backups whose manifests can be read, the earliest first. */
  manifests: Manifest[] = [];
  /** The full backups that have a manifest. */
  names: readonly string[] = [];
  /** The tip: the last file of changes that can be read. */
  head: ChangeFileHeader | undefined;
  /** The numbers of the files of changes from `#listedFrom` on. */
  #sequences: number[] = [];
  #listedFrom = Number.POSITIVE_INFINITY;

  private constructor(files: ArchiveFiles) {
    this.files = files;
  }

  /** @throws {BackupError} `invalidSetting` if there is no archive. */
  static async read(files: ArchiveFiles): Promise<ArchiveCatalog> {
    const catalog = new ArchiveCatalog(files);
    await catalog.#read();
    return catalog;
  }

  /** The number of the last file of changes, readable or not. */
  get lastSequence(): number {
    return this.#sequences.at(-1) ?? 0;
  }

  /** The numbers of the files of changes from one on. Files that a writer adds meanwhile are left out. */
  async sequencesFrom(first: number): Promise<number[]> {
    if (first < this.#listedFrom) {
      const earlier: number[][] = [];
      for await (const page of this.files.sequencePages(first)) {
        earlier.push(page.filter((sequence) => sequence < this.#listedFrom));
        if ((page.at(-1) ?? 0) >= this.#listedFrom) break;
      }
      this.#sequences = [...earlier, this.#sequences].flat();
      this.#listedFrom = first;
    }
    const sequences = this.#sequences;
    return sequences.slice(firstWhere(0, sequences.length, (at) => (sequences[at] as number) >= first));
  }

  /** Forgets the files that came after a file of changes and a full backup. */
  async endAt(lastSequence: number, fullBackup: string): Promise<void> {
    await this.sequencesFrom(baseSequenceOf(fullBackup));
    this.#sequences = this.#sequences.filter((sequence) => sequence <= lastSequence);
    this.manifests = this.manifests.filter(({ name }) => name <= fullBackup);
    this.head = await lastReadable(this.files, this.#sequences);
  }

  /** The result of a read; `undefined` if its file is missing or damaged, which is noted. */
  noting<Result>(read: Promise<Result>): Promise<Result | undefined> {
    return unlessDamaged(read, (error) => this.damage.set(error.file, error));
  }

  noteMissing(name: string): BackupError {
    return this.damage.getOrInsertComputed(name, () => missingFile({ name, url: this.files.url }));
  }

  /** Why a full backup serves no time at all, if that is known without reading it. */
  async flawOf(manifest: Manifest): Promise<BackupError | undefined> {
    for (const name of await this.files.missingPartsOf(manifest)) this.noteMissing(name);
    const ofParts = [...this.damage].find(([name]) => name.includes(manifest.name))?.[1];
    if (ofParts !== undefined) return ofParts;
    const end = await this.#endOfRun(baseSequenceOf(manifest.name));
    return end <= manifest.fromSequence ? this.noteMissing(changeFileOf(end)) : undefined;
  }

  /** Searches the files that follow a full backup without a `flawOf` for a time of an era. A number is a Unix time in any era. */
  async reachOf(manifest: Manifest, at: Moment | number): Promise<Reach> {
    const moment = typeof at === 'number' ? { era: { first: 0, last: Number.POSITIVE_INFINITY }, atMs: at } : at;
    let last: ChangeFileHeader | undefined;
    let next: ChangeFileHeader | undefined;
    let low = manifest.fromSequence;
    // Invariant: the files before `low` are up to the time, and the one at `high` is not.
    for (let high = await this.#endOfRun(low); low < high;) {
      const middle =
        moment.atMs === Number.POSITIVE_INFINITY && last === undefined && next === undefined
          ? high - 1
          : Math.floor((low + high) / 2);
      const header = await this.#headerOf(middle, manifest);
      if (header?.chain === manifest.chain && isUpTo(moment, middle, header.mark)) {
        last = header;
        low = middle + 1;
      } else {
        next = header;
        high = middle;
      }
    }
    return { last, next: next ?? (low > this.lastSequence ? undefined : this.noteMissing(changeFileOf(low))) };
  }

  async #read(): Promise<void> {
    const { files } = this;
    const names = await files.fullBackups();
    this.names = names;
    const read = (at: number) => this.noting(files.readManifest(names[at] as string));
    for await (const manifest of readAhead(names.length, manifestsAtOnce, read))
      if (manifest) this.manifests.push(manifest);
    const latest = names.at(-1);
    let tail = await this.sequencesFrom(latest === undefined ? 1 : baseSequenceOf(latest));
    if (tail.length === 0) tail = await this.sequencesFrom(1);
    if (tail.length === 0 && names.length === 0)
      throw new BackupError('invalidSetting', `${files.url} holds no archive`);
    this.head = await lastReadable(files, tail);
    const named = this.head?.fullBackup;
    if (named === undefined || names.includes(named)) return;
    // The writer may have completed the backup after the manifests were listed.
    const manifest = await this.noting(files.readManifest(named));
    if (manifest === undefined) return;
    this.manifests.push(manifest);
    this.names = [...names, named];
    await this.sequencesFrom(baseSequenceOf(named));
  }

  /** The error about the manifest of the full backup that a file names, if there is one. */
  damageOfBackupIn({ fullBackup }: ChangeFileHeader): BackupError | undefined {
    return fullBackup === undefined ? undefined : this.damage.get(manifestFileOf(fullBackup));
  }

  /** The first number from `first` on whose file is missing, or known to be damaged. */
  async #endOfRun(first: number): Promise<number> {
    let end = first;
    for (const sequence of await this.sequencesFrom(first)) {
      if (sequence !== end || (this.damage.size > 0 && this.damage.has(changeFileOf(sequence)))) break;
      end += 1;
    }
    return end;
  }

  async #headerOf(sequence: number, { archiveId }: Manifest): Promise<ChangeFileHeader | undefined> {
    const header = (await this.noting(this.files.readChanges(sequence)))?.header;
    if (header === undefined || header.archiveId === archiveId) return header;
    const name = changeFileOf(sequence);
    this.damage.set(name, damagedFile({ name, url: this.files.url }, 'it belongs to another archive'));
    return undefined;
  }
}
