import type { flotillapb } from '@flotilla/protocol';
import type { ArchiveFiles } from '../archive-files.ts';
import type { Manifest } from '../format/file-content.ts';
import { unlessDamaged } from '../read/last-file.ts';

/** The full backups of an archive, as one session of a writer finds them. */
export class BackupShelf {
  /** The backups that this session has begun, and not given up. */
  readonly own: Set<string> = new Set();
  readonly #files: ArchiveFiles;
  readonly #manifests = new Map<string, Manifest>();
  /** The time of the last mark of each chain that has ended, as far as it was looked for. */
  readonly #chainEndsMs = new Map<number, number>();

  constructor(files: ArchiveFiles) {
    this.#files = files;
  }

  /** The backups with a manifest, in the order of their bases. */
  async names(): Promise<string[]> {
    const before = [...this.#manifests.keys()];
    const names = await this.#files.fullBackups();
    for (const name of before) if (!names.includes(name)) this.forget(name);
    return names;
  }

  add(manifest: Manifest): void {
    this.#manifests.set(manifest.name, manifest);
  }

  forget(name: string): void {
    this.#manifests.delete(name);
  }

  /** `undefined` for a manifest that cannot be read. */
  async manifestOf(name: string): Promise<Manifest | undefined> {
    const manifest = this.#manifests.get(name) ?? (await unlessDamaged(this.#files.readManifest(name)));
    if (manifest !== undefined) this.add(manifest);
    return manifest;
  }

  /** The manifest, if it can be read and all its parts are there. */
  async whole(name: string): Promise<Manifest | undefined> {
    const manifest = await this.manifestOf(name);
    return manifest && (await this.#files.missingPartsOf(manifest)).length === 0 ? manifest : undefined;
  }

  /** Finds the ends of the chains before the present one. Each chain's first file follows the last file of the chain before. */
  async findChainEnds(presentChain: number): Promise<void> {
    const chains = [...this.#manifests.values()].map(({ chain }) => chain);
    const unknown = Math.min(...chains.filter((chain) => !this.#chainEndsMs.has(chain)));
    for (let chain = presentChain; chain > unknown;) {
      const header = (await unlessDamaged(this.#files.readChanges(chain - 1)))?.header;
      if (header === undefined) return;
      this.#chainEndsMs.set(header.chain, header.mark.timeMs);
      chain = header.chain;
    }
  }

  /** For each chain, the times from its first full backup to its end. The present chain reaches to `coveredMs`. */
  spans(presentChain: number | undefined, coveredMs: number | undefined): flotillapb.RestorableSpan[] {
    const spans = new Map<number, flotillapb.RestorableSpan>();
    for (const { chain, from } of [...this.#manifests.values()].sort((a, b) => a.fromSequence - b.fromSequence)) {
      const toMs = chain === presentChain ? coveredMs : this.#chainEndsMs.get(chain);
      if (toMs === undefined || spans.has(chain) || toMs < from.timeMs) continue;
      spans.set(chain, { fromMs: from.timeMs, toMs: Math.floor(toMs) });
    }
    return [...spans.values()];
  }
}
