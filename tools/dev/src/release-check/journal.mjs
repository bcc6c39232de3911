// @ts-check
/** @import { Entry, PartState } from './part.ts' */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The folder, in the root of the checkout, that has a folder of records for each commit. */
export const recordsFolder = '.release-check';

/**
 * The records of one commit: a file of JSON lines that is only appended to, and a file of output for each part. Each entry begins with a
 * line break. So an entry that a kill has cut short spoils no other, and is passed over.
 */
export class Journal {
  /** @type {Map<string, PartState>} */
  #parts = new Map();
  #folder;
  #file;

  /**
   * @param {string} root
   * @param {string} commit
   */
  constructor(root, commit) {
    this.commit = commit;
    this.#folder = join(root, recordsFolder, commit);
    this.#file = join(this.#folder, 'journal.ndjson');
    const lines = existsSync(this.#file) ? readFileSync(this.#file, 'utf8').split('\n') : [];
    for (const entry of lines.flatMap(wholeEntry)) this.#apply(entry);
  }

  /** @param {string} part */
  stateOf(part) {
    const state = this.#parts.get(part) ?? { results: new Map(), onceFailed: new Set(), nextSeeds: new Map() };
    this.#parts.set(part, state);
    return /** @type {PartState} */ (state);
  }

  /** @param {readonly Entry[]} entries */
  add(entries) {
    this.#append(this.#file, entries.map((entry) => `\n${JSON.stringify(entry)}`).join(''));
    for (const entry of entries) this.#apply(entry);
  }

  /**
   * Keeps a line of a part's output.
   * @param {string} part
   * @param {string} line
   */
  log(part, line) {
    this.#append(join(this.#folder, `${part}.log`), `${line}\n`);
  }

  /**
   * @param {string} file
   * @param {string} text
   */
  #append(file, text) {
    mkdirSync(this.#folder, { recursive: true });
    appendFileSync(file, text);
  }

  /** @param {Entry} entry */
  #apply(entry) {
    const state = this.stateOf(entry.part);
    if (entry.type === 'plan') state.plan = entry;
    else if (entry.type === 'progress') state.nextSeeds.set(entry.check, entry.nextSeed);
    else {
      state.results.set(entry.check, entry);
      state.nextSeeds.delete(entry.check);
      if (entry.failure !== undefined) state.onceFailed.add(entry.check);
    }
  }
}

/**
 * @param {string} line
 * @returns {Entry[]}
 */
function wholeEntry(line) {
  try {
    return [JSON.parse(line)];
  } catch {
    return [];
  }
}
