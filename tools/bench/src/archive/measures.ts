import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../cluster/statistics.ts';
import type { CountingProxy, Traffic } from './counting-proxy.ts';
import type { ArchivingSystem } from './systems.ts';
import type { Writer } from './writer.ts';

/** What all measures share. */
export interface MeasureSite {
  readonly directory: string;
  readonly bucket: string;
  readonly proxy: CountingProxy;
  readonly rounds: number;
  readonly ms: number;
  readonly mib: number;
}

/** Pairs of a row's title and its cell. */
export type Cells = [string, string][];

/** `cpuUs` is for one put, and includes the work that has followed the writes. */
interface Turn {
  readonly puts: number;
  readonly cpuUs: number;
}

/** Lets an archive finish what it does at its start, or after the last write. */
const settleMs = 3_000;
const warmUpMs = 1_000;
/** Longer than the second after which an archive has the last writes. */
const turnPauseMs = 1_500;

/** The measures of one system. Each has directories and archives of its own. */
export class Measures {
  readonly #system: ArchivingSystem;
  readonly #site: MeasureSite;
  #places = 0;

  constructor(system: ArchivingSystem, site: MeasureSite) {
    this.#system = system;
    this.#site = site;
  }

  /** Two databases take turns, so that other work of the machine meets both alike. */
  async rate(): Promise<Cells> {
    const { ms, rounds } = this.#site;
    const { directory, url } = this.#place();
    const plain = await this.#system.open(this.#place().directory);
    const archived = await this.#system.open(directory, url);
    const cells: Cells = [];
    for (const callers of [1, 100]) {
      const turns: { readonly without: Turn; readonly within: Turn }[] = [];
      for (const { writer } of [plain, archived]) await takeTurn(writer, warmUpMs, callers);
      for (let round = 0; round < rounds; round += 1) {
        const without = await takeTurn(plain.writer, ms, callers);
        turns.push({ without, within: await takeTurn(archived.writer, ms, callers) });
      }
      const rate = Math.round((1_000 * median(turns.map(({ within }) => within.puts))) / ms);
      const share = median(turns.map(({ within, without }) => within.puts / without.puts));
      const cpuOf = (side: 'within' | 'without'): string => median(turns.map((turn) => turn[side].cpuUs)).toFixed(1);
      cells.push(
        [`puts a second of ${callers}, and their share of those without`, `${rate} (${share.toFixed(2)})`],
        [`µs of the writer's CPU for a put of ${callers}, and without`, `${cpuOf('within')} (${cpuOf('without')})`],
      );
    }
    await Promise.all([plain.end('kill'), archived.end('kill')]);
    return cells;
  }

  async loss(): Promise<Cells> {
    const { rounds } = this.#site;
    const losses: { readonly writes: number; readonly ms: number }[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const { directory, url } = this.#place();
      const database = await this.#system.open(directory, url);
      await database.writer.ask({ type: 'write', ms: 3_600_000, pauseMs: 10, isEachTold: true });
      const timesMs = [performance.now()];
      // The kills are spread over the second between two uploads.
      const killing = sleep(settleMs + (1_000 * round) / rounds).then(() => database.end('kill'));
      while ((await database.writer.next()) !== undefined) timesMs.push(performance.now());
      await killing;
      const lost = timesMs.slice((await this.#restore(url)).entries);
      losses.push({ writes: lost.length, ms: (lost.at(-1) ?? 0) - (lost[0] ?? 0) });
    }
    const { ms, writes } = losses.reduce((worst, one) => (one.ms > worst.ms ? one : worst));
    return [[`writes lost at the worst of ${rounds} kills`, `${writes} (${(ms / 1_000).toFixed(1)} s)`]];
  }

  /** Extrapolated, so without full backups, and without Litestream's rarer compactions. */
  async traffic(): Promise<Cells> {
    const { proxy } = this.#site;
    const ms = 5 * this.#site.ms;
    const { directory, url } = this.#place();
    const database = await this.#system.open(directory, url);
    await database.writer.ask({ type: 'write', ms: settleMs, pauseMs: 100 });
    proxy.take();
    await database.writer.ask({ type: 'write', ms, pauseMs: 100 });
    const busy = proxy.take();
    await sleep(settleMs);
    proxy.take();
    await sleep(ms);
    const idle = proxy.take();
    await database.end('kill');
    const hourly = ({ bytes, requests }: Traffic): string =>
      `${Math.round((requests * 3_600_000) / ms)}, ${((bytes * 3_600_000) / ms / 2 ** 20).toFixed(1)} MiB`;
    return [
      ['requests and bytes an hour, at ten puts a second', hourly(busy)],
      ['requests and bytes an hour, idle', hourly(idle)],
    ];
  }

  /** The archive is begun on the full database, so that it holds one full backup. */
  async restoreTime(): Promise<Cells> {
    const { mib, proxy } = this.#site;
    const { directory, url } = this.#place();
    const plain = await this.#system.open(directory);
    const written = await plain.writer.ask({ type: 'fill', mib });
    await plain.end('close');
    const archived = await this.#system.open(directory, url);
    // The data can be halved and no more, so the upload has ended when that much has passed and nothing follows.
    for (let bytes = 0, last = 1; bytes < (mib * 2 ** 20) / 2 || last > 0; bytes += last) {
      await sleep(settleMs);
      last = proxy.take().bytes;
    }
    await archived.end('close');
    await rm(directory, { recursive: true });
    const { entries, ms } = await this.#restore(url);
    if (entries !== written) throw new Error(`${this.#system.name} has restored ${entries} of ${written} entries`);
    return [[`restore of ${mib} MiB`, `${(ms / 1_000).toFixed(1)} s`]];
  }

  async #restore(url: string): Promise<{ readonly entries: number; readonly ms: number }> {
    const { directory } = this.#place();
    const beganMs = performance.now();
    await this.#system.restore(url, directory);
    const ms = performance.now() - beganMs;
    const database = await this.#system.open(directory);
    const entries = await database.writer.ask({ type: 'count' });
    await database.end('kill');
    await rm(directory, { recursive: true });
    return { entries, ms };
  }

  #place(): { readonly directory: string; readonly url: string } {
    this.#places += 1;
    const name = `${this.#system.name}-${this.#places}`;
    return { directory: join(this.#site.directory, name), url: `s3://${this.#site.bucket}/${name}` };
  }
}

/** Writes for some time, and then pauses, so that what the writes have left to do does not meet the other database's turn. */
async function takeTurn(writer: Writer, ms: number, callers: number): Promise<Turn> {
  const beforeUs = await writer.ask({ type: 'cpu' });
  const puts = await writer.ask({ type: 'write', ms, callers });
  await sleep(turnPauseMs);
  return { puts, cpuUs: ((await writer.ask({ type: 'cpu' })) - beforeUs) / puts };
}
