/** Names of files, in ascending order. */
export interface NamePage {
  readonly names: readonly string[];
  /** Whether further names may follow. Such a page is not empty. */
  readonly hasMore: boolean;
}

/**
 * The place of an archive's files. A file appears whole or not at all, and never changes. Each call is one attempt with a time limit of its
 * own, and rejects with a `BackupError`, or with the reason of its signal. A call that has failed may have taken effect, or may yet.
 */
export interface ArchiveTarget {
  /** Names the place to people. */
  readonly url: string;
  /** Whether requests cost no money, so that an idle writer may look for knocks. */
  readonly isFreeOfCharge?: boolean | undefined;
  /** Makes the place, where that is needed. */
  prepare(signal: AbortSignal): Promise<void>;
  /** Writes a file durably, unless the name is taken. Of two calls for one name, at most one resolves with true. */
  create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean>;
  read(name: string, signal: AbortSignal): Promise<Uint8Array | undefined>;
  /** The first names that lie in a folder, at any depth, and sort behind `after`. The folder's name ends with a slash. */
  list(folder: string, after: string, signal: AbortSignal): Promise<NamePage>;
  /** A file that is not there is no failure. */
  remove(name: string, signal: AbortSignal): Promise<void>;
}

/** The time for a request that carries so many bytes. It allows for a link of 32 KiB a second. */
export function requestTimeoutMs(bytes: number): number {
  return 10_000 + Math.ceil(bytes / 32);
}
