import { stat } from 'node:fs/promises';
import {
  type CertificatePlace,
  type CertificateSet,
  type Certificates,
  createSystemTimers,
  type Runtime,
  type TimerHandle,
} from '@flotilla/runtime';
import { type CheckedSet, pathsOf, readCertificates } from './read-certificates.ts';

/** How often the files are looked at. */
const lookEveryMs = 2_000;
const dayMs = 86_400_000;
/** From here on the log warns, once a day. */
const fewDays = 30;

type World = Pick<Runtime, 'clock' | 'logger'>;

/**
 * The certificates of this process, as their files are. A new set is used as soon as all of it is there and valid; until then, and when
 * the new files are wrong, the former one is.
 */
export class CertificateFiles implements Certificates {
  readonly place: CertificatePlace;
  readonly #world: World;
  readonly #listeners = new Set<(current: CertificateSet) => void>();
  readonly #looking: TimerHandle;
  #current: CheckedSet;
  /** The stamp that the files had before they were last read. */
  #stamp: string | undefined;
  /** Reads are numbered as they begin, so that a slow one does not undo a later one. */
  readonly #reads = { begun: 0, inUse: 0 };
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  /** Why the files could not be used when they were last looked at, and how often in a row that was so. */
  #failure = { reason: '', times: 0 };

  private constructor(place: CertificatePlace, current: CheckedSet, world: World) {
    this.place = place;
    this.#current = current;
    this.#world = world;
    this.#looking = createSystemTimers({ unref: true }).every(lookEveryMs, () => void this.#look());
    this.#warn();
  }

  /** Reads the files of a place and follows them from then on. @throws {CertificateError} */
  static async open(place: CertificatePlace, world: World): Promise<CertificateFiles> {
    return new CertificateFiles(place, await readCertificates(place, world.clock.wallMs()), world);
  }

  get current(): CertificateSet {
    return this.#current;
  }

  get daysLeft(): number {
    return (this.#current.validUntilMs - this.#world.clock.wallMs()) / dayMs;
  }

  follow(listener: (current: CertificateSet) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Looks at the files now, rather than within seconds. */
  async refresh(): Promise<void> {
    const { clock, logger } = this.#world;
    this.#reads.begun += 1;
    const read = this.#reads.begun;
    try {
      const next = await readCertificates(this.place, clock.wallMs());
      if (read < this.#reads.inUse) return;
      this.#reads.inUse = read;
      this.#failure = { reason: '', times: 0 };
      if (!isSame(next, this.#current)) this.#use(next);
    } catch (error) {
      const reason = (error as Error).message;
      this.#failure = { reason, times: reason === this.#failure.reason ? this.#failure.times + 1 : 1 };
      // Files are copied one after the other: a single look may well see half of them.
      if (this.#failure.times === 2) {
        logger.warn('the certificates on disk cannot be used; the former ones stay in use', { reason });
      }
    }
    this.#warn();
  }

  close(): void {
    this.#looking.cancel();
  }

  /** Reading and checking the files costs far more than asking whether they have changed. */
  async #look(): Promise<void> {
    const stamp = await stampOf(pathsOf(this.place), this.#world.clock.wallMs());
    const isSettled = this.daysLeft > fewDays && this.#failure.times === 0;
    if (isSettled && stamp !== undefined && stamp === this.#stamp) return;
    this.#stamp = stamp;
    await this.refresh();
  }

  #use(next: CheckedSet): void {
    this.#current = next;
    this.#warnedAtMs = Number.NEGATIVE_INFINITY;
    this.#world.logger.info('new certificates are in use', this.#logFields);
    for (const listener of this.#listeners) listener(next);
  }

  #warn(): void {
    const { clock, logger } = this.#world;
    if (this.daysLeft > fewDays || clock.wallMs() - this.#warnedAtMs < dayMs) return;
    this.#warnedAtMs = clock.wallMs();
    logger.warn('certificates expire soon: make new ones, and copy them over the old', this.#logFields);
  }

  /** The place as a whole is not for the log: it may hold a login's token. */
  get #logFields() {
    const { directory, name, peer } = this.place;
    return {
      ...(peer === undefined ? { directory, name } : { file: peer.certFile }),
      daysLeft: Math.floor(this.daysLeft),
    };
  }
}

/** The runtime with the certificates of a place, if there is one. @throws {CertificateError} */
export async function withCertificates(runtime: Runtime, place: CertificatePlace | undefined): Promise<Runtime> {
  return place === undefined ? runtime : { ...runtime, certificates: await CertificateFiles.open(place, runtime) };
}

/**
 * A text that changes whenever one of the files does. It is `undefined` for a missing file, and for one that has just changed: the times
 * of files are too coarse to show a second change.
 */
async function stampOf(paths: readonly string[], nowMs: number): Promise<string | undefined> {
  const all = await Promise.all(paths.map((path) => stat(path))).catch(() => undefined);
  if (all === undefined || all.some(({ ctimeMs }) => ctimeMs > nowMs - lookEveryMs)) return undefined;
  return all.map(({ ctimeMs, ino, mtimeMs, size }) => [ino, size, ctimeMs, mtimeMs]).join();
}

function isSame(one: CertificateSet, other: CertificateSet): boolean {
  return (['authorities', 'certificate', 'key'] as const).every((part) => one[part].equals(other[part]));
}
