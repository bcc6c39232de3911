import type { EngineError } from '../engine-error.ts';
import type { LevelSource } from '../flow/level-sizes.ts';
import { findLossAt, HeldFile } from '../held-file.ts';
import type { DatabasePaths } from './database-paths.ts';

/** The files of an open LevelDB database without which the next opening would fail, or lack the latest writes. Tables are the scrub's job. */
export class NeededFiles {
  readonly #paths: DatabasePaths;
  /** LevelDB keeps one manifest open until it is closed, so the manifest also shows a directory that was replaced. */
  readonly #manifest: HeldFile;
  readonly #levels: LevelSource;

  constructor(paths: DatabasePaths, manifestPath: string, levels: LevelSource) {
    this.#paths = paths;
    this.#manifest = new HeldFile(manifestPath);
    this.#levels = levels;
  }

  /** As `Engine.findLoss`. */
  findLoss(): EngineError | undefined {
    return this.#manifest.findLoss() ?? findLossAt(this.#paths.current) ?? this.#findLossOfLog();
  }

  #findLossOfLog(): EngineError | undefined {
    const number = this.#levels.read()?.logNumber;
    const loss = number ? findLossAt(this.#paths.log(number)) : undefined;
    // LevelDB removes a write-ahead log by itself, after its manifest has named a later one.
    return loss !== undefined && this.#levels.read()?.logNumber === number ? loss : undefined;
  }
}
