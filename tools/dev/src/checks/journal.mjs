// @ts-check
/** @import { Entry, Result, Standing } from './records.ts' */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

/** The folder in the checkout that has a folder for each run. A fresh clone has none, and so runs everything. */
export const runsFolder = '.reports/runs';
const resultsFile = 'results.ndjson';
const keptMs = 30 * 86_400_000;

/**
 * The results of all runs in a checkout. Each run appends JSON lines to a file of its own, so runs need no lock. Each entry begins with a
 * line break. So an entry that a kill has cut short spoils no other, and is passed over.
 */
export class Journal {
  /** The name of this run. */
  run = `${new Date().toISOString().slice(0, 19).replaceAll(':', '-')}-${process.pid}`;
  /** @type {Map<string, Standing>} By part, check and key. */
  #standings = new Map();
  /** @type {Map<string, Map<string, Result>>} By part, and then by check. */
  #latest = new Map();
  /** @type {Map<string, Set<string>>} By part. */
  #failures = new Map();
  #runs;

  /** @param {string} root */
  constructor(root) {
    this.#runs = join(root, runsFolder);
    const files = this.#folders().map((folder) => join(folder, resultsFile));
    const lines = files.flatMap((file) => (existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []));
    for (const entry of lines.flatMap(wholeEntry).sort((one, other) => one.atMs - other.atMs)) this.#apply(entry);
  }

  /**
   * @param {string} part
   * @param {string} check
   * @param {string} key
   */
  standingOf(part, check, key) {
    const name = `${part}\n${check}\n${key}`;
    const standing = this.#standings.get(name) ?? { hasEverFailed: false };
    this.#standings.set(name, standing);
    return /** @type {Standing} */ (standing);
  }

  /**
   * The latest result of each check that a part has ever had, whatever its key.
   * @param {string} part
   * @returns {Map<string, Result>}
   */
  latestOf(part) {
    const results = this.#latest.get(part) ?? new Map();
    this.#latest.set(part, results);
    return results;
  }

  /**
   * The checks of a part that have failed at some time, whatever their keys.
   * @param {string} part
   * @returns {Set<string>}
   */
  failuresOf(part) {
    const checks = this.#failures.get(part) ?? new Set();
    this.#failures.set(part, checks);
    return checks;
  }

  /**
   * @param {string} part
   * @param {Omit<Result, 'run' | 'atMs'>} result
   */
  addResult(part, result) {
    const entry = { part, ...result, run: this.run, atMs: Date.now() };
    appendFileSync(this.#fileOf(resultsFile), `\n${JSON.stringify(entry)}`);
    this.#apply(entry);
  }

  /**
   * Keeps a line of a part's output.
   * @param {string} part
   * @param {string} line
   */
  log(part, line) {
    appendFileSync(this.#fileOf(`${part}.log`), `${line}\n`);
  }

  /** @param {readonly string[]} lines */
  keepTimes(lines) {
    writeFileSync(this.#fileOf('times.txt'), `${lines.join('\n')}\n`);
  }

  /** Removes the runs that have recorded nothing for a month. */
  forgetOldRuns() {
    for (const folder of this.#folders()) {
      const times = [folder, join(folder, resultsFile)].map(
        (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0,
      );
      if (Date.now() - Math.max(...times) > keptMs) rmSync(folder, { recursive: true, force: true });
    }
  }

  #folders() {
    return existsSync(this.#runs) ? readdirSync(this.#runs).map((name) => join(this.#runs, name)) : [];
  }

  /** @param {string} name */
  #fileOf(name) {
    mkdirSync(join(this.#runs, this.run), { recursive: true });
    return join(this.#runs, this.run, name);
  }

  /** @param {Entry} entry */
  #apply(entry) {
    const standing = this.standingOf(entry.part, entry.check, entry.key);
    standing.result = entry;
    this.latestOf(entry.part).set(entry.check, entry);
    if (entry.failure === undefined) return;
    standing.hasEverFailed = true;
    this.failuresOf(entry.part).add(entry.check);
  }
}

/**
 * Whether a result spares the check another run. A check that has left out everything may find what it needs the next time.
 * @param {Result | undefined} result
 */
export function hasPassed(result) {
  return result !== undefined && result.failure === undefined && result.isEmpty !== true;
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
