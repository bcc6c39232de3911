import type { flotillapb } from '@flotilla/protocol';
import { purgeFiles } from './purge-files.ts';
import type { PurgeParts } from './purge-parts.ts';

/** The outcomes that are remembered. A purge that is forgotten, as after a restart, runs again. */
const keptOutcomes = 16;
const working = { isDone: false, failure: '' };

/** Runs the purges of a store's files one at a time. A purge takes longer than a request may, so its client asks until it has ended. */
export class PurgeRuns {
  readonly #parts: PurgeParts;
  readonly #outcomes = new Map<bigint, flotillapb.PurgeFilesResponse>();
  #running: Promise<void> | undefined;

  constructor(parts: PurgeParts) {
    this.#parts = parts;
  }

  /** The purge under way, which never rejects. */
  get running(): Promise<void> | undefined {
    return this.#running;
  }

  /** Tells the outcome of a purge, or begins the purge if none is under way. */
  ask(request: flotillapb.PurgeFilesRequest): flotillapb.PurgeFilesResponse {
    const outcome = this.#outcomes.get(request.id);
    if (outcome === undefined) this.#running ??= this.#run(request);
    return outcome ?? working;
  }

  async #run({ id, regions }: flotillapb.PurgeFilesRequest): Promise<void> {
    const { signal, wiring } = this.#parts;
    try {
      await purgeFiles(this.#parts, regions);
      this.#outcomes.set(id, { isDone: true, failure: '' });
      wiring.host.logger.info('erased data were purged from the files');
    } catch (error) {
      const reason = Error.isError(error) ? error.message : String(error);
      this.#outcomes.set(id, { isDone: false, failure: signal.aborted ? 'the store has stopped' : reason });
    }
    for (const old of [...this.#outcomes.keys()].slice(0, -keptOutcomes)) this.#outcomes.delete(old);
    this.#running = undefined;
  }
}
