// Writes a saved collection into a database that is in use, by ordinary transactions. So indexes, watches and permissions work as for any
// writer. No step overwrites: an entry is written only where its key is absent, and a replacement first deletes what differs. Hence every
// step can be repeated, and a second run needs no place to go on from.
import { isDeepStrictEqual } from 'node:util';
import { hasCode, runBounded } from '@flotilla/runtime';
import { type Entry, indexCopiesIn, type TransactionClient, type TransactionCollection } from '@flotilla/transaction';
import { type CommandContext, CommandError } from '../../command-context.ts';
import { exitCode } from '../../exit-code.ts';
import { ProgressDisplay } from '../../load/progress-display.ts';
import { type ByteCollection, byteCollection } from '../byte-collection.ts';
import { pairPages } from '../pair-pages.ts';
import { type RestoreOrigin, unfinishedRestores } from '../unfinished-restores.ts';
import type { SavedCollection } from './saved-collection.ts';

type ByteEntry = Entry<Uint8Array, Uint8Array>;

/** What to do with a target that holds entries. */
export type RestoreMode = 'refuse' | 'merge' | 'replace';

/** Where a collection is restored to, and from what. */
export interface RestorePlan {
  readonly target: string;
  readonly mode: RestoreMode;
  readonly origin: RestoreOrigin;
}

/** What a run has done. */
export interface RestoreCounts {
  written: number;
  /** Keys that the target had already. */
  kept: number;
  deleted: number;
  /** Entries whose expiry has passed since. */
  expired: number;
  /** Entries that an index has refused, and indexes that the entries do not allow. */
  refused: number;
  indexes: number;
}

/** With the most rows that an entry can have in an index, a page is still within the limit of a transaction. */
const pageSize = { fullBytes: 1024 * 1024, maxPairs: 256 };
const pagesAtOnce = 4;
/** A restore outlasts elections, splits and stores that restart. */
const leastTimeoutMs = 120_000;
const maxAttempts = 10;
const maxShownRefusals = 10;

/** Whether entries and an index do not go together: by a duplicate, or by a field that the index cannot hold. */
function isMisfit(error: unknown): boolean {
  return hasCode(error, 'duplicate') || hasCode(error, 'invalidArgument');
}

/** One run of the restore of a collection. */
export class CollectionRestore {
  readonly counts: RestoreCounts = { written: 0, kept: 0, deleted: 0, expired: 0, refused: 0, indexes: 0 };
  /** Whether this run may have changed the database, and has not ended. */
  isUnderWay = false;
  readonly #context: CommandContext;
  readonly #client: TransactionClient<Uint8Array>;
  readonly #plan: RestorePlan;
  readonly #target: ByteCollection;
  readonly #limits: { readonly signal: AbortSignal; readonly timeoutMs: number };
  #display: ProgressDisplay | undefined;

  constructor(context: CommandContext, client: TransactionClient<Uint8Array>, plan: RestorePlan) {
    this.#context = context;
    this.#client = client;
    this.#plan = plan;
    this.#target = byteCollection(client, plan.target);
    this.#limits = { signal: context.interrupt, timeoutMs: Math.max(context.options.timeoutMs, leastTimeoutMs) };
  }

  /** Refuses a target that may not be written. @throws {CommandError} */
  async checkTarget(): Promise<void> {
    const { mode, origin, target } = this.#plan;
    const limits = { ...this.#limits, timeoutMs: this.#context.options.timeoutMs };
    const begun = await unfinishedRestores(this.#client).get(target, limits);
    if (mode === 'replace' || isDeepStrictEqual(begun, origin)) return;
    if (begun !== undefined) {
      const text = `another restore into collection ${JSON.stringify(target)} has not ended`;
      const which = `--in ${JSON.stringify(begun?.collection)} --at ${JSON.stringify(begun?.at)}`;
      const end = begun?.isReplacement ? ' --replace' : ', or add --replace';
      throw new CommandError(text, exitCode.notDone, { hint: `finish it from its source with ${which}${end}` });
    }
    if (mode === 'merge') return;
    for await (const _key of this.#target.keys({ limit: 1 }, limits)) {
      throw new CommandError(`collection ${JSON.stringify(target)} holds entries already`, exitCode.notDone, {
        hint: 'name a new one with --as; --merge adds only the missing entries, and --replace overwrites the collection',
      });
    }
  }

  async run(saved: SavedCollection): Promise<void> {
    const { mode, origin, target } = this.#plan;
    const restores = unfinishedRestores(this.#client);
    // Reading the source may have taken long.
    await this.checkTarget();
    this.isUnderWay = true;
    await restores.put(target, origin, this.#limits);
    if (mode === 'replace') await this.#deleteDiffering(saved);
    const missing = await this.#missingIndexes(saved);
    await this.#eachPage(saved.entries.scan(), saved.count, (page) => this.#addMissing(page));
    // An index is built faster than it is kept.
    for (const index of missing) await this.#build(index, saved.count);
    await this.#client.transaction(async (tx) => {
      this.#checkOwn(await tx.in(restores).get(target));
      tx.in(restores).delete(target);
    }, this.#limits);
    this.isUnderWay = false;
  }

  async #deleteDiffering({ entries }: SavedCollection): Promise<void> {
    await this.#eachPage(this.#target.scan({}, this.#limits), undefined, async (page) => {
      const saved = await Promise.all(page.map(({ key }) => entries.getEntry(key)));
      const differing = page.filter((entry, position) => !isSame(entry, saved[position]));
      if (differing.length === 0) return;
      await this.#step(async (target) => {
        for (const { key } of differing) target.delete(key);
      });
      this.counts.deleted += differing.length;
    });
  }

  /** The saved indexes that the target lacks. Another index of the same name makes way only for a replacement. */
  async #missingIndexes({ indexes }: SavedCollection): Promise<SavedCollection['indexes']> {
    const present = await indexCopiesIn(await this.#client.snapshot(this.#limits), this.#plan.target);
    const missing = [];
    for (const index of indexes) {
      const namesake = present.find(({ name }) => name === index.name);
      if (namesake !== undefined && !isDeepStrictEqual(namesake.options, index.options)) {
        if (this.#plan.mode !== 'replace') {
          this.#note(`index ${JSON.stringify(index.name)} exists with other options, and stays as it is`);
          continue;
        }
        await this.#target.dropIndex(index.name, this.#limits);
      }
      // An index that exists may still be being built.
      missing.push(index);
    }
    return missing;
  }

  async #addMissing(page: readonly ByteEntry[]): Promise<void> {
    const nowMs = this.#context.runtime.clock.wallMs();
    const alive = page.filter(({ expiresAt }) => expiresAt === undefined || expiresAt.getTime() > nowMs);
    this.counts.expired += page.length - alive.length;
    if (alive.length > 0) await this.#add(alive);
  }

  async #add(entries: readonly ByteEntry[]): Promise<void> {
    try {
      const written = await this.#step(async (target) => {
        const present = await target.getMany(entries.map(({ key }) => key));
        const absent = entries.filter((_, position) => present[position] === undefined);
        for (const { expiresAt, key, value } of absent) target.put(key, value, { expiresAt });
        return absent.length;
      });
      this.counts.written += written;
      this.counts.kept += entries.length - written;
    } catch (error) {
      if (!isMisfit(error)) throw error;
      if (entries.length === 1) return this.#refuse(error);
      const half = Math.ceil(entries.length / 2);
      await this.#add(entries.slice(0, half));
      await this.#add(entries.slice(half));
    }
  }

  async #build({ keys, name, options }: SavedCollection['indexes'][number], total: number): Promise<void> {
    let done = 0;
    // The bar measures its fraction in bytes, for which entries stand here.
    using _display = new ProgressDisplay(this.#context, () => ({ records: done, bytes: done, totalBytes: total }));
    const collection = this.#client.collection(this.#plan.target, { keys: keys as 'text' });
    try {
      const onProgress = (progress: { readonly done: number }): void => {
        done = progress.done;
      };
      await collection.createIndex(name, { ...options, ...this.#limits, onProgress });
      this.counts.indexes += 1;
    } catch (error) {
      if (!isMisfit(error)) throw error;
      this.#refuse(error);
    }
  }

  async #eachPage(
    entries: AsyncIterable<ByteEntry>,
    total: number | undefined,
    work: (page: readonly ByteEntry[]) => Promise<void>,
  ): Promise<void> {
    let done = 0;
    using display = new ProgressDisplay(this.#context, () => ({ records: done, bytes: done, totalBytes: total }));
    this.#display = display;
    await runBounded(pairPages(entries, pageSize), pagesAtOnce, async (page) => {
      await work(page);
      done += page.length;
    });
    this.#display = undefined;
  }

  /** Runs a transaction on the target, as long as no other restore has taken it over. */
  async #step<Result>(
    work: (target: TransactionCollection<Uint8Array, Uint8Array>) => Promise<Result>,
  ): Promise<Result> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.#client.transaction(async (tx) => {
          this.#checkOwn(await tx.in(unfinishedRestores(this.#client)).get(this.#plan.target));
          return work(tx.in(this.#target));
        }, this.#limits);
      } catch (error) {
        if (!hasCode(error, 'outcomeUnknown') || attempt === maxAttempts) throw error;
      }
    }
  }

  #checkOwn(begun: RestoreOrigin | undefined): void {
    if (isDeepStrictEqual(begun, this.#plan.origin)) return;
    this.isUnderWay = false;
    const text = `another restore has taken over collection ${JSON.stringify(this.#plan.target)}`;
    throw new CommandError(text, exitCode.notDone);
  }

  #refuse(error: unknown): void {
    this.counts.refused += 1;
    if (this.counts.refused <= maxShownRefusals) this.#note(`not restored: ${(error as Error).message}`);
  }

  #note(text: string): void {
    if (this.#display === undefined) this.#context.terminal.writeError(`${text}\n`);
    else this.#display.note(text);
  }
}

function isSame(entry: ByteEntry, other: ByteEntry | undefined): boolean {
  if (other === undefined || entry.expiresAt?.getTime() !== other.expiresAt?.getTime()) return false;
  return Buffer.compare(entry.value, other.value) === 0;
}
