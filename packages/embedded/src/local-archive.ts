import { ArchiveWriter, directoryIdOf, Ledger, type Opening } from '@flotilla/archive';
import { type ArchiveSettings, answerOf, archiveWarningCodes } from '@flotilla/archive/calls';
import type { ClusterReach } from '@flotilla/client/routing';
import { flotillapb } from '@flotilla/protocol';
import { keepProcessAlive, poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import type { LocalNode } from '@flotilla/server/local-node';
import { firstValueFrom } from 'rxjs';

/** The archive of a database in this process. */
export interface LocalArchiveOptions {
  readonly settings: ArchiveSettings;
  /** That of the database. With it the writer notices that it runs on a copy. */
  readonly directory?: string | undefined;
  /** How long opening and closing wait for a target that does not answer. */
  readonly timeoutMs: number;
  /** What the preparation of the directory has found, and the timeline that the program has named. */
  readonly acquiring?: (Opening & { readonly takeOver: string | undefined }) | undefined;
}

const { Archives } = flotillapb;

/** Short runs wait for the removal of old files this often, as a long run removes them. */
const retentionEveryMs = 600_000;

/** The archives of this process. One listener serves them all. */
const archives = new Set<LocalArchive>();
/** Whether the work that the process has just run out of was that of the listener itself. */
let isExiting = false;

/** A script that has not closed its database leaves a complete archive too, or ends with an unhandled rejection. */
function completeAll(): void {
  isExiting = !isExiting;
  if (!isExiting) return;
  const completions = [...archives].map((archive) => archive.completeAtExit());
  // One archive's failure must not end the process before the others are complete.
  void Promise.allSettled(completions).then(() => Promise.all(completions));
}

/** Runs the writer of an archive for a cluster of one, and turns its troubles into warnings of the process. */
export class LocalArchive {
  readonly #writer: ArchiveWriter;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  /** Why the latest wait for the target was in vain, if it was. */
  #failure: unknown;
  #isFinal = false;

  private constructor(writer: ArchiveWriter, runtime: Runtime, timeoutMs: number) {
    this.#writer = writer;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    if (archives.size === 0) process.on('beforeExit', completeAll);
    archives.add(this);
  }

  static async begin(
    store: LocalNode['store'],
    reach: ClusterReach,
    options: LocalArchiveOptions,
  ): Promise<LocalArchive> {
    const { runtime } = reach;
    const ledger = await poll(runtime, { policy: retryPolicies.inProcess }, async () => {
      const taken = Ledger.take(store, {
        isAlone: true,
        clock: runtime.clock,
        directoryId: directoryIdOf(options.directory),
      });
      if (taken instanceof Ledger) return taken;
      const health = await firstValueFrom(store.health);
      if (health.status === 'failed') throw health.error;
      return undefined;
    });
    const writer = new ArchiveWriter({
      settings: options.settings,
      ledger,
      reach,
      acquiring: options.acquiring,
      beginsAnew: 'never',
      environment: process.env,
      warn: (text, kind = 'behind') => warn(archiveWarningCodes[kind], text),
    });
    return new LocalArchive(writer, runtime, options.timeoutMs);
  }

  /**
   * A database that may serve without its archive gets a warning instead of an error.
   *
   * @throws {BackupError} for a mistake in the settings, or an archive that may hold later data than the database.
   */
  whenStarted(): Promise<'started' | 'trial'> {
    return this.#writer.whenReady(this.#timeoutMs);
  }

  whenCaughtUp(): Promise<void> {
    return this.#writer.whenCaughtUp();
  }

  /** Brings the archive up to date until the signal aborts, unless it is in trouble. Never rejects. */
  async catchUp(extent: 'changes' | 'restorable', signal: AbortSignal): Promise<void> {
    if (this.status().problem === '') await this.#writer.complete(extent, { patienceMs: 0, signal }).catch(() => {});
  }

  /** Waits for the removal of old files if the last one, at `lastMs`, is long ago. Resolves with whether this process has had one. */
  async awaitRetention(lastMs: number, signal: AbortSignal): Promise<boolean> {
    const everyMs = Math.min(retentionEveryMs, (this.#writer.keepMs ?? Number.POSITIVE_INFINITY) / 4);
    if (Math.abs(this.#runtime.clock.wallMs() - lastMs) >= everyMs) {
      const hasEnded = (): boolean => this.#writer.hasRemovedOldFiles || this.status().problem !== '';
      await poll(this.#runtime, { policy: retryPolicies.inProcess, signal }, hasEnded);
    }
    return this.#writer.hasRemovedOldFiles;
  }

  status(): flotillapb.ArchiveStatus {
    return this.#writer.status();
  }

  /** Answers the calls of the processes that share the directory; `undefined` for any other call. */
  call(path: string): Promise<flotillapb.ArchiveResponse> | undefined {
    if (path === Archives.getArchive.path) return answerOf(async () => this.status());
    if (path !== Archives.flushArchive.path) return undefined;
    return answerOf(() => this.#complete('restorable').then(() => this.status()));
  }

  /** Brings the archive up to date. @throws {BackupError} if it lacks writes. */
  async completeAtExit(): Promise<void> {
    const keepAlive = keepProcessAlive(this.#runtime.timers);
    try {
      await this.#complete('restorable');
    } catch (error) {
      // The holder of a shared directory closes it at the same time.
      if (!this.#isFinal) throw error;
    } finally {
      keepAlive.cancel();
    }
  }

  /** Completes the archive unless told otherwise, and stops in any case. @throws {BackupError} if the archive lacks writes. */
  async close({ completes = true } = {}): Promise<void> {
    if (archives.delete(this) && archives.size === 0) process.off('beforeExit', completeAll);
    try {
      if (!completes) return;
      // The processes of a shared directory wait for this one, which has just waited for the target on their behalf.
      if (this.#failure !== undefined && this.status().problem !== '') throw this.#failure;
      await this.#complete('final');
      this.#isFinal = true;
    } finally {
      await this.#writer.close();
    }
  }

  async #complete(extent: 'restorable' | 'final'): Promise<void> {
    try {
      await this.#writer.complete(extent, { patienceMs: this.#timeoutMs });
      this.#failure = undefined;
    } catch (error) {
      this.#failure = error;
      throw error;
    }
  }
}

function warn(code: string, text: string): void {
  process.emitWarning(text, { type: 'FlotillaWarning', code });
}
