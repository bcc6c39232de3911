import type { Logger } from '@flotilla/runtime';
import {
  currentVersion,
  directoryFormatOf,
  reachableVersionOf,
  type SchedulerClient,
  type VersionFields,
  versionFieldsOf,
} from '@flotilla/scheduler-client';

/** The format that a store's directory is marked with. */
export interface DirectoryFormat {
  /** The format when the store is opened. */
  readonly format: number;
  /** Marks the directory with a later format, durably. From then on earlier releases refuse the directory. */
  mark(format: number): Promise<void>;
  /** Whether no program of an earlier release has to open the directory any more, as far as that does not follow from the stores. */
  readonly mayMark?: (() => boolean) | undefined;
}

const latestFormat = directoryFormatOf(currentVersion);

/**
 * A store's part in raising the cluster version, which `cluster-version.ts` of `scheduler-client` describes.
 * Invariant: `fields` never claim a format before the directory's mark is durable.
 */
export class StoreVersion {
  readonly #directory: DirectoryFormat | undefined;
  readonly #client: Pick<SchedulerClient, 'getAllStores'>;
  readonly #logger: Logger;
  #format: number;
  #marking: Promise<void> | undefined;
  #isClosed = false;

  constructor(directory: DirectoryFormat | undefined, client: Pick<SchedulerClient, 'getAllStores'>, logger: Logger) {
    this.#directory = directory;
    this.#client = client;
    this.#logger = logger;
    this.#format = directory?.format ?? latestFormat;
  }

  /** What the store tells the scheduler, when it registers and in each heartbeat. */
  get fields(): VersionFields {
    return versionFieldsOf(this.#format);
  }

  /** Whether the directory has an earlier format than this release writes. */
  get isBehind(): boolean {
    return this.#format < latestFormat;
  }

  /**
   * Marks the directory if all stores can read a later format. Resolves with whether `fields` have changed. Calls must not overlap.
   *
   * @throws {SchedulerError}, and whatever `mark` throws.
   */
  async advance(signal?: AbortSignal): Promise<boolean> {
    if (this.#directory === undefined || !this.isBehind || this.#directory.mayMark?.() === false) return false;
    const format = directoryFormatOf(reachableVersionOf(await this.#client.getAllStores(signal)));
    if (format <= this.#format || this.#isClosed) return false;
    this.#marking = this.#directory.mark(format);
    await this.#marking;
    this.#format = format;
    this.#logger.info(`all nodes are upgraded, and this store begins to write format ${format}`);
    return true;
  }

  /** Resolves when nothing is written to the directory any more, so that its lock may be given up. */
  async close(): Promise<void> {
    this.#isClosed = true;
    // The caller of `advance` reports a failure.
    await this.#marking?.catch(() => {});
  }
}
