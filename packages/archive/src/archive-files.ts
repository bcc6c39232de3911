import { hasCode, type Runtime, retry, retryPolicies } from '@flotilla/runtime';
import { type Environment, placeOf } from './archive-settings.ts';
import { type BackupError, isBackupError } from './backup-error.ts';
import { type ArchiveKey, readKeyFile } from './format/archive-key.ts';
import { damagedFile, type FileIdentity, missingFile, seal, unseal } from './format/envelope.ts';
import { type ChangeFile, decodeChangeFile, decodeJson, type Manifest } from './format/file-content.ts';
import {
  changeFileOf,
  folders,
  fullBackupOf,
  manifestFileOf,
  partFileOf,
  partsFolderOf,
  sequenceOf,
} from './format/file-names.ts';
import type { KeptFiles } from './kept-files.ts';
import type { ArchiveTarget } from './target/archive-target.ts';
import { DirectoryTarget } from './target/directory-target.ts';

/** An archive's place, with its key if it is encrypted. */
export interface ArchiveAccess {
  readonly target: ArchiveTarget;
  readonly key?: ArchiveKey | undefined;
  /** From this size on, another thread compresses a file. A simulation gives `Infinity`, because virtual time waits for no thread. */
  readonly inlineBytes?: number | undefined;
}

/** Reads the key file, and makes the target. Nothing is sent. @throws {BackupError} `invalidSetting`. */
export async function accessArchive(
  { keyFile, url }: { readonly url: string; readonly keyFile?: string | undefined },
  environment: Environment,
  runtime: Runtime,
): Promise<ArchiveAccess> {
  const place = placeOf(url);
  const key = keyFile === undefined ? undefined : await readKeyFile(keyFile);
  if (place.type === 'directory') return { target: new DirectoryTarget(place.url, runtime), key };
  const { S3Target } = await import('./target/s3-target.ts');
  return { target: new S3Target(place, environment, runtime), key };
}

/** For how long a call is repeated that finds the target unavailable. */
export interface Patience {
  readonly forMs: number;
  /** The call is made at most so often; no limit unless given. */
  readonly attempts?: number | undefined;
  /** A shorter time for a target that has never answered, since its address may be wrong. */
  readonly atFirstMs?: number | undefined;
  /** Hears of each failure after which the call is repeated, and for how long the call has been failing. */
  readonly onFailure?: ((error: BackupError, failingMs: number) => void) | undefined;
}

/** Outlasts a few failed requests. */
export const briefPatience: Patience = { forMs: 7_000 };

/** The files of an archive, by what they hold. Calls reject with a `BackupError`, or with the reason of the signal. */
export class ArchiveFiles {
  readonly url: string;
  readonly signal: AbortSignal;
  /** Where the files that were read are kept, if anywhere. */
  kept: KeptFiles | undefined;
  readonly #access: ArchiveAccess;
  readonly #runtime: Runtime;
  readonly #patience: Patience;
  #hasAnswered = false;

  /** A number as `patience` gives the attempts, without a limit of time. */
  constructor(
    access: ArchiveAccess,
    runtime: Runtime,
    signal: AbortSignal,
    patience: Patience | number = briefPatience,
  ) {
    this.url = access.target.url;
    this.signal = signal;
    this.#access = access;
    this.#runtime = runtime;
    this.#patience = typeof patience === 'number' ? { forMs: Number.POSITIVE_INFINITY, attempts: patience } : patience;
  }

  prepare(): Promise<void> {
    return this.#persist((target) => target.prepare(this.signal));
  }

  /** The bytes of a file with some content, for `create`. `format` is the first that can hold the content. */
  seal(name: string, content: Uint8Array, format = 1): Promise<Uint8Array> {
    return seal(content, format, this.#identityOf(name));
  }

  /** Resolves with false if another writer has a file of this name. The call may be repeated with the same bytes. */
  async create(name: string, sealed: Uint8Array): Promise<boolean> {
    if (await this.#persist((target) => target.create(name, sealed, this.signal))) return true;
    const found = await this.#persist((target) => target.read(name, this.signal));
    return found !== undefined && Buffer.compare(found, sealed) === 0;
  }

  /** Whether the target writes a file that exists once more, against the condition. `sealed` is what the file holds. */
  overwrites(name: string, sealed: Uint8Array): Promise<boolean> {
    return this.#persist((target) => target.create(name, sealed, this.signal));
  }

  remove(name: string): Promise<void> {
    return this.#persist((target) => target.remove(name, this.signal));
  }

  /** The content of a file that has to be there. */
  async read(name: string): Promise<Buffer> {
    const file = this.#identityOf(name);
    const copy = await this.kept?.read(name);
    const ofCopy = copy && (await unseal(copy, file).catch(() => undefined));
    if (ofCopy !== undefined) return ofCopy;
    const stored = await this.#persist((target) => target.read(name, this.signal));
    if (stored === undefined) throw missingFile(file);
    await this.kept?.keep(name, stored);
    return unseal(stored, file);
  }

  async has(name: string): Promise<boolean> {
    return (await this.#persist((target) => target.read(name, this.signal))) !== undefined;
  }

  /** The names of the files by which writers and their successors ask each other something. */
  signals(): Promise<string[]> {
    return this.#namesIn(folders.signals);
  }

  readChanges(sequence: number): Promise<ChangeFile> {
    return this.#decoded(changeFileOf(sequence), decodeChangeFile);
  }

  readManifest(fullBackup: string): Promise<Manifest> {
    return this.#decoded(manifestFileOf(fullBackup), (content) => {
      const manifest = decodeJson<Manifest>(content);
      if (manifest.name !== fullBackup || !(manifest.parts > 0)) throw new RangeError('not a manifest');
      return manifest;
    });
  }

  /** The numbers of the files of changes from `first` on, in ascending order and page by page. */
  async *sequencePages(first = 1): AsyncGenerator<number[]> {
    for await (const names of this.#pages(folders.changes, first > 1 ? changeFileOf(first - 1) : '')) {
      yield names.flatMap((name) => sequenceOf(name) ?? []);
    }
  }

  async sequences(first = 1): Promise<number[]> {
    const pages: number[][] = [];
    for await (const page of this.sequencePages(first)) pages.push(page);
    return pages.flat();
  }

  /** The full backups that have a manifest, in the order of their bases. */
  async fullBackups(): Promise<string[]> {
    return (await this.#namesIn(folders.manifests)).flatMap((name) => fullBackupOf(name) ?? []);
  }

  /** The full backups that have parts, whether or not they were completed. */
  async begunBackups(): Promise<string[]> {
    const begun = new Set<string>();
    for (let after = ''; ;) {
      const { hasMore, names } = await this.#persist((target) => target.list(folders.parts, after, this.signal));
      for (const name of names.flatMap((one) => fullBackupOf(one) ?? [])) begun.add(name);
      const last = names.at(-1);
      if (!hasMore || last === undefined) return [...begun];
      // The further parts of the same backup need not be listed.
      const fullBackup = fullBackupOf(last);
      after = fullBackup === undefined ? last : `${partsFolderOf(fullBackup)}~`;
    }
  }

  /** The names of the parts that a full backup has. */
  async partsOf(fullBackup: string): Promise<string[]> {
    return (await this.#namesIn(partsFolderOf(fullBackup))).filter((name) => fullBackupOf(name) === fullBackup);
  }

  /** The names of the parts that a full backup lacks. */
  async missingPartsOf({ name, parts }: Manifest): Promise<string[]> {
    const present = new Set(await this.partsOf(name));
    return Array.from({ length: parts }, (_, part) => partFileOf(name, part)).filter((file) => !present.has(file));
  }

  #identityOf(name: string): FileIdentity {
    const { inlineBytes, key } = this.#access;
    return { name, url: this.url, key, inlineBytes };
  }

  async #namesIn(folder: string): Promise<string[]> {
    const pages: (readonly string[])[] = [];
    for await (const page of this.#pages(folder, '')) pages.push(page);
    return pages.flat();
  }

  async *#pages(folder: string, first: string): AsyncGenerator<readonly string[]> {
    for (let after: string | undefined = first; after !== undefined;) {
      const from: string = after;
      const { hasMore, names } = await this.#persist((target) => target.list(folder, from, this.signal));
      yield names;
      after = hasMore ? names.at(-1) : undefined;
    }
  }

  async #decoded<Content>(name: string, decode: (content: Buffer) => Content): Promise<Content> {
    const content = await this.read(name);
    try {
      return decode(content);
    } catch {
      throw damagedFile({ name, url: this.url }, 'its content cannot be read');
    }
  }

  #persist<Result>(call: (target: ArchiveTarget) => Promise<Result>): Promise<Result> {
    const { clock } = this.#runtime;
    const { forMs, atFirstMs = forMs, attempts = Number.POSITIVE_INFINITY, onFailure } = this.#patience;
    const beganMs = clock.monotonicMs();
    const mayRetry = (error: unknown, failures: number): boolean => {
      if (!isBackupError(error, 'archiveUnavailable') || (!this.#hasAnswered && isMissingPlace(error))) return false;
      if (failures >= attempts) return false;
      const failingMs = clock.monotonicMs() - beganMs;
      // One request that hangs may use up a short time.
      const isFirst = failures === 1 && forMs > 0;
      if (!isFirst && failingMs >= (this.#hasAnswered || error.wasAnswered ? forMs : atFirstMs)) return false;
      onFailure?.(error, failingMs);
      return true;
    };
    return retry(this.#runtime, { policy: retryPolicies.overload, signal: this.signal, mayRetry }, async () => {
      const result = await call(this.#access.target);
      this.#hasAnswered = true;
      return result;
    });
  }
}

/** Whether a call has failed because the archive's directory does not exist. */
export function isMissingPlace(error: unknown): boolean {
  return hasCode((error as Error | undefined)?.cause, 'ENOENT', 'ENOTDIR');
}
