import { keyOfText, keyText } from '@flotilla/region';
import { assert, firstWhere } from '@flotilla/runtime';
import { endOfNames, type NameRange } from '../commits/earliest-changes.ts';
import type { Latches } from '../latches.ts';
import type { TransactionLimits } from '../limits.ts';
import type { Resident, RowBudget } from './row-budget.ts';
import { type HeadText, RowPage } from './row-page.ts';

/** The heads that a write leaves, by the `keyText` of their keys. An empty one is deleted. */
export type WrittenHeads = ReadonlyMap<string, Uint8Array>;

/** The read of a page from a snapshot that is taken in the turn in which the load begins. */
export interface PageLoad extends Disposable {
  /** Takes all heads of a range, in order. Other pages that have come into the range meanwhile leave the load in vain. */
  end(range: NameRange, names: string[], heads: string[]): void;
}

/** The object, the headers and the padding of two strings, and its places in a map and in the budget's queue at their emptiest. */
const looseRowBytes = 256;

/** A key outside the pages. */
class LooseRow implements Resident {
  name: string;
  head: HeadText;
  isUsed = false;
  minute = 0;
  /** `undefined` once the row has left. */
  onEvicted: ((row: LooseRow) => void) | undefined;

  constructor(name: string, head: string, onEvicted: (row: LooseRow) => void) {
    this.name = name;
    this.head = head;
    this.onEvicted = onEvicted;
  }

  get bytes(): number {
    return this.onEvicted === undefined ? 0 : looseRowBytes + this.name.length + (this.head?.length ?? 0);
  }

  evict(): void {
    this.onEvicted?.(this);
  }
}

/**
 * The row cache of one region, for one term and one version. A _row_ is a key's head, which has the key's newest version. Pages have all rows
 * of their ranges, and so also tell which keys are absent. Other rows are _loose_. Anything may be lost at any time.
 *
 * Invariant: a head that is known here equals the applied one, and a page has only keys of the region, and all that have a head. So a write makes its heads
 * unknown before it is proposed, and known again only while it still holds their latches.
 */
export class RegionRows {
  readonly #budget: RowBudget;
  readonly #latches: Latches;
  readonly #limits: TransactionLimits;
  readonly #loose = new Map<string, LooseRow>();
  /** Invariant: in key order, without overlaps. */
  #pages: RowPage[] = [];
  /** For each load, the keys whose heads may differ from those of its snapshot. */
  readonly #loads = new Set<string[]>();
  #isOpen: boolean;
  /** The loads that are left out, because one has met records of the former layout. */
  pausedLoads = 0;

  constructor(budget: RowBudget, latches: Latches, limits: TransactionLimits) {
    this.#budget = budget;
    this.#latches = latches;
    this.#limits = limits;
    this.#isOpen = limits.rowBytes > 0;
  }

  /** A key's head in bytes of its own, which are empty if the key has none; `undefined` if the head has to be read. */
  head(name: string): Uint8Array | undefined {
    const row = this.#loose.get(name);
    const holder = row ?? this.#pageOf(name);
    if (holder === undefined) return undefined;
    holder.isUsed = true;
    const text = row === undefined ? (holder as RowPage).get(name) : row.head;
    return text === undefined ? undefined : keyOfText(text);
  }

  /** Keeps a head that was read in this turn, unless a write to the key may be under way. */
  remember(name: string, head: Uint8Array): void {
    if (!this.#isOpen || this.#latches.isHeld(name)) return;
    this.#set(name, head);
    this.#budget.trim(1);
  }

  /** To be called before a write is proposed. A write of large commits drops the rows and pages that it touches, since an import would only fill the cache. */
  noteProposed(heads: WrittenHeads, commits = 1): void {
    const isLarge = heads.size > commits * this.#limits.rowsPerCommit;
    for (const name of heads.keys()) {
      for (const written of this.#loads) written.push(name);
      if (isLarge) {
        this.#loose.get(name)?.evict();
        this.#pageOf(name)?.evict();
      } else this.#set(name, undefined);
    }
    this.#budget.trim(0);
  }

  /** To be called when a write has been applied, while its keys are still latched. */
  noteApplied(heads: WrittenHeads, commits = 1): void {
    if (!this.#isOpen || heads.size > commits * this.#limits.rowsPerCommit) return;
    for (const [name, head] of heads) this.#set(name, head);
    this.#budget.trim(heads.size);
  }

  /** The page with which a walk goes on from an edge, or else the range between the pages there. A reverse walk stands just before its edge. */
  pageAt(edge: string, isReverse: boolean): RowPage | NameRange {
    const pages = this.#pages;
    let at = this.#firstEndingAfter(edge);
    if (isReverse && pages[at - 1]?.to === edge) at -= 1;
    const page = pages[at];
    if (page !== undefined && (isReverse ? page.from < edge : page.from <= edge)) return page;
    return { from: pages[at - 1]?.to ?? '', to: page?.from ?? endOfNames };
  }

  /** `undefined` if no page is wanted now. A page's range may reach beyond the region, and the latches are those of the whole store. */
  beginLoad(isInRegion: (name: string) => boolean): PageLoad | undefined {
    if (!this.#isOpen || !this.#budget.admits()) return undefined;
    if (this.pausedLoads > 0) {
      this.pausedLoads -= 1;
      return undefined;
    }
    const written = this.#latches.names();
    this.#loads.add(written);
    return {
      end: (range, names, heads) => {
        const at = this.#firstEndingAfter(range.from);
        if (!this.#loads.has(written) || (this.#pages[at]?.from ?? endOfNames) < range.to) return;
        const page = new RowPage(range, names, heads, this.#dropPage);
        const changed = written.filter((name) => range.from <= name && name < range.to && isInRegion(name));
        if (changed.length > this.#limits.rowsPerCommit) return;
        for (const name of changed) page.set(name, undefined);
        this.#addPage(at, page);
        this.#budget.trim(names.length);
      },
      [Symbol.dispose]: () => this.#loads.delete(written),
    };
  }

  /** Forgets all rows, also those that the loads under way would bring. */
  clear(): void {
    this.#loads.clear();
    const pages = this.#pages;
    this.#pages = [];
    for (const page of pages) this.#release(page);
    for (const row of this.#loose.values()) row.evict();
    this.#budget.trim(0);
  }

  /** As `clear`, for good. */
  close(): void {
    this.#isOpen = false;
    this.clear();
  }

  /** A row that was loose before its page came is not kept twice from its next change on. */
  #set(name: string, head: Uint8Array | undefined): void {
    const row = this.#loose.get(name);
    const at = this.#firstEndingAfter(name);
    const page = this.#pages[at];
    if (page !== undefined && page.from <= name) {
      row?.evict();
      this.#setInPage(at, page, name, head && keyText(head));
    } else if (row !== undefined) {
      this.#budget.resize((head?.length ?? 0) - (row.head?.length ?? 0));
      row.head = head && keyText(head);
    } else if (head !== undefined && this.#budget.admits()) {
      const added = new LooseRow(name, keyText(head), this.#dropRow);
      this.#loose.set(name, added);
      this.#budget.add(added);
    }
  }

  #setInPage(at: number, page: RowPage, name: string, head: HeadText): void {
    const before = page.bytes;
    page.set(name, head);
    const upper = page.names.length > this.#limits.rowsPerPage ? page.split() : undefined;
    this.#budget.resize(page.bytes - before);
    if (upper !== undefined) this.#addPage(at + 1, upper);
  }

  #addPage(at: number, page: RowPage): void {
    const isApart = (this.#pages[at - 1]?.to ?? '') <= page.from && page.to <= (this.#pages[at]?.from ?? endOfNames);
    assert(isApart && page.from < page.to, 'the pages of a region do not overlap');
    this.#pages.splice(at, 0, page);
    this.#budget.add(page);
  }

  readonly #dropRow = (row: LooseRow): void => {
    this.#loose.delete(row.name);
    this.#budget.remove(row.bytes);
    row.name = '';
    row.head = row.onEvicted = undefined;
  };

  readonly #dropPage = (page: RowPage): void => {
    this.#pages.splice(this.#firstEndingAfter(page.from), 1);
    this.#release(page);
  };

  #release(page: RowPage): void {
    this.#budget.remove(page.bytes);
    page.empty();
  }

  #pageOf(name: string): RowPage | undefined {
    const page = this.#pages[this.#firstEndingAfter(name)];
    return page !== undefined && page.from <= name ? page : undefined;
  }

  #firstEndingAfter(name: string): number {
    const pages = this.#pages;
    return firstWhere(0, pages.length, (at) => (pages[at] as RowPage).to > name);
  }
}
