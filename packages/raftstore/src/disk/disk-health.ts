import { type DiskWork, type Engine, raftStateKey, storeIdentKey } from '@flotilla/engine';
import { type flotillapb, metapb, raft_serverpb } from '@flotilla/protocol';
import type { Logger, Runtime } from '@flotilla/runtime';
import type { RaftStoreConfig } from '../config.ts';
import { DiskLatency } from './disk-latency.ts';
import { DiskVerdict, sickRoundMs } from './disk-verdict.ts';

/** The dependencies of a disk's health. */
export interface DiskHealthOptions {
  readonly storeId: number;
  readonly config: Pick<RaftStoreConfig, 'diskStallMs' | 'tickIntervalMs'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly logger: Logger;
  readonly kvEngine: Engine;
  readonly raftEngine: Engine;
  /** The operations of a further database of the process. */
  readonly otherDiskWork?: (() => DiskWork | undefined) | undefined;
  /** Whether there is room for the writes of a probe. */
  readonly mayWrite: () => boolean;
  /** The stores that share a region with this one. */
  readonly neighbours: () => ReadonlySet<number>;
  readonly send: (message: raft_serverpb.RaftMessage) => void;
  /** Called when `isSick` has changed. */
  readonly onChange: () => void;
}

const { DiskPart } = raft_serverpb;

/** Nobody waits for most writes of the data, and LevelDB holds them up by itself now and then. So they get more time than the log's. */
const dataPatience = 2;
/** After so many times `diskStallMs`, an operation is reported as hanging even if no other store does better. */
const hangPatience = 10;
/** A sick store repeats itself with each round of questions, so that the news of its recovery may be lost. */
const sickNoteLifeMs = 3 * sickRoundMs;

interface Part {
  readonly part: raft_serverpb.DiskPart;
  readonly latency: DiskLatency;
  readonly verdict: DiskVerdict;
}

/**
 * Whether this store's disk is sick, and which other stores have said so of theirs. `sick-disk.ts` has what replicas do about it.
 *
 * Invariant: nothing here waits for the disk, for libuv's pool or for the raft worker, since all of them may hang.
 */
export class DiskHealth {
  readonly #options: DiskHealthOptions;
  readonly #stallMs: number;
  readonly #parts: readonly Part[];
  /** For each other store that is sick, the time for which that is still believed. */
  readonly #sickStores = new Map<number, number>();
  #isSick = false;

  constructor(options: DiskHealthOptions) {
    const { kvEngine, otherDiskWork = () => undefined, raftEngine } = options;
    this.#options = options;
    this.#stallMs = options.config.diskStallMs ?? 0;
    const log = this.#partOf(DiskPart.Log, 1, [() => raftEngine.diskWork], () => probeLog(raftEngine));
    const databases = [() => kvEngine.diskWork, otherDiskWork];
    const data = this.#partOf(DiskPart.Data, dataPatience, databases, () => probeData(kvEngine));
    this.#parts = [log, data];
  }

  /** Whether the disk hangs or is slow while those of other stores are far quicker. */
  get isSick(): boolean {
    return this.#isSick;
  }

  /** Whether the disk is sick, and whoever waits for it now has waited for too long. */
  get isStalled(): boolean {
    return this.#isSick && this.#parts.some(({ latency }) => latency.waitMs >= this.#stallMs);
  }

  /** Whether the raft log is sick, so that this store's votes and acknowledgements come late or never. */
  get isLogSick(): boolean {
    return this.#parts.some(({ part, verdict }) => part === DiskPart.Log && verdict.isSick);
  }

  /** What operators are told; `undefined` while the disk is well. */
  get trouble(): flotillapb.DiskTrouble | undefined {
    const found =
      this.#parts.find(({ verdict }) => verdict.isSick) ??
      this.#parts.find(({ latency }) => latency.waitMs > hangPatience * this.#stallMs);
    return found && { part: found.part, waitMs: found.latency.leastMs, hasQuickerPeers: this.#isSick };
  }

  /** Whether another store has lately said that its disk is sick. */
  isSickAt(storeId: number): boolean {
    return this.#sickStores.has(storeId);
  }

  tick(): void {
    for (const [storeId, leftMs] of this.#sickStores) {
      if (leftMs > 0) this.#sickStores.set(storeId, leftMs - this.#options.config.tickIntervalMs);
      else this.#sickStores.delete(storeId);
    }
    if (this.#stallMs === 0) return;
    for (const { latency, verdict } of this.#parts) {
      latency.tick();
      verdict.tick();
    }
    if (this.#parts.some(({ verdict }) => verdict.isSick) !== this.#isSick) this.#change();
  }

  /** Takes in a note of another store. */
  hear(storeId: number, { isQuestion, isSick, paceMs, part }: raft_serverpb.DiskNote): void {
    if (isSick) this.#sickStores.set(storeId, sickNoteLifeMs);
    else this.#sickStores.delete(storeId);
    const own = this.#parts.find((each) => each.part === part);
    if (own === undefined || this.#stallMs === 0) return;
    if (paceMs !== undefined) own.verdict.hear(storeId, paceMs);
    if (!isQuestion) return;
    const { mostMs } = own.latency;
    if (mostMs !== undefined) this.#tell(storeId, { part, paceMs: mostMs });
    void own.latency.probe();
  }

  #change(): void {
    const { logger, neighbours, onChange } = this.#options;
    this.#isSick = !this.#isSick;
    for (const storeId of neighbours()) this.#tell(storeId, {});
    onChange();
    if (!this.#isSick) {
      logger.info('the disk is well again: the store may lead');
      return;
    }
    const database = this.isLogSick ? 'raft' : 'kv';
    const message = "the disk hangs or is far slower than the other stores': the store hands over what it leads";
    logger.warn(message, { database, ms: this.trouble?.waitMs });
  }

  #tell(storeId: number, note: Partial<raft_serverpb.DiskNote>): void {
    const disk = raft_serverpb.DiskNote.create({ ...note, isSick: this.#isSick });
    this.#options.send(
      raft_serverpb.RaftMessage.create({
        fromPeer: metapb.Peer.create({ storeId: this.#options.storeId }),
        toPeer: metapb.Peer.create({ storeId }),
        extra: raft_serverpb.ExtraMessage.create({ disk }),
      }),
    );
  }

  #partOf(
    part: raft_serverpb.DiskPart,
    patience: number,
    databases: readonly (() => DiskWork | undefined)[],
    use: () => Promise<unknown>,
  ): Part {
    const { config, mayWrite, neighbours, runtime } = this.#options;
    const tickMs = config.tickIntervalMs;
    const probe = async (): Promise<boolean> => {
      if (!mayWrite()) return false;
      try {
        await use();
        return true;
      } catch {
        // An engine remembers a failed write, and the store stops at the next write of its own.
        return false;
      }
    };
    const latency = new DiskLatency({ runtime, tickMs, databases, probe });
    const ask = (storeId: number): void => this.#tell(storeId, { part, isQuestion: true });
    const verdict = new DiskVerdict({ latency, tickMs, limitMs: patience * this.#stallMs, neighbours, ask });
    return { part, latency, verdict };
  }
}

/** Writes a record that changes nothing, as no region has the id 0. */
function probeLog(engine: Engine): Promise<void> {
  const batch = engine.batch();
  batch.delete(raftStateKey(0));
  return engine.write(batch, { sync: true, isBusy: true });
}

async function probeData(engine: Engine): Promise<void> {
  await engine.write(engine.batch(), { sync: true });
  await engine.get(storeIdentKey);
}
