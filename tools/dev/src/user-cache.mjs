// @ts-check
// Keeps what is slow to make or to fetch between runs and between checkouts, in the user's cache directory.
//
// An entry is a folder that is filled where it stays, since fetched programs cannot be moved. It counts only once a whole list of its
// files lies beside it, which is written last. Nobody changes an entry after that, and each maker has a folder of its own, so runs
// need no lock, and a killed run leaves nothing that another takes for whole.
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';

const dayMs = 86_400_000;
/** A folder that no run has used for so long is removed. No run lasts nearly as long. */
const unusedMs = 14 * dayMs;
/** A folder without a list is removed after this time, since its maker is dead. */
const unfinishedMs = dayMs;

/** The folder that has all entries. */
export function cacheFolder() {
  const { XDG_CACHE_HOME: chosen = '', LOCALAPPDATA: ofWindows } = process.env;
  const usual = process.platform === 'darwin' ? join(homedir(), 'Library', 'Caches') : join(homedir(), '.cache');
  return join(isAbsolute(chosen) ? chosen : (ofWindows ?? usual), 'flotilla-tests');
}

/**
 * The newest entry of a name that still has all its files, and its age.
 * @param {string} name Has to say all that the content depends on.
 */
export function findKept(name) {
  const entries = foldersIn(cacheFolder()).filter((folder) => folder.startsWith(join(cacheFolder(), `${name}@`)));
  for (const folder of entries.sort().reverse()) {
    try {
      /** @type {{ madeAtMs: number, sizes: [string, number][] }} */
      const { madeAtMs, sizes } = JSON.parse(readFileSync(listOf(folder), 'utf8'));
      if (sizes.some(([path, size]) => lstatSync(join(folder, path)).size !== size)) continue;
      utimesSync(listOf(folder), new Date(), new Date());
      return { folder, ageDays: (Date.now() - madeAtMs) / dayMs };
    } catch {
      // The entry is unfinished, or has lost a file.
    }
  }
  return undefined;
}

/**
 * Makes a new entry, and returns its folder.
 * @param {string} name
 * @param {(folder: string) => Promise<unknown>} fill Gets the path of a folder that does not exist yet.
 */
export async function keep(name, fill) {
  mkdirSync(cacheFolder(), { recursive: true });
  removeUnused();
  const entry = mkdtempSync(join(cacheFolder(), `${name}@${Date.now()}-`));
  const folder = join(entry, 'content');
  try {
    await fill(folder);
    writeFileSync(listOf(folder), JSON.stringify({ madeAtMs: Date.now(), sizes: sizesIn(folder, '.') }));
    return folder;
  } catch (error) {
    rmSync(entry, { recursive: true, force: true });
    throw error;
  }
}

/** @param {string} folder */
function listOf(folder) {
  return join(folder, '..', 'files.json');
}

/** @param {string} cache */
function foldersIn(cache) {
  return (existsSync(cache) ? readdirSync(cache) : [])
    .filter((name) => name.includes('@'))
    .map((name) => join(cache, name, 'content'));
}

/**
 * @param {string} folder
 * @param {string} below
 * @returns {[string, number][]}
 */
function sizesIn(folder, below) {
  return readdirSync(join(folder, below)).flatMap((name) => {
    const path = join(below, name);
    const stats = lstatSync(join(folder, path));
    return stats.isDirectory() ? sizesIn(folder, path) : [[path, stats.size]];
  });
}

function removeUnused() {
  /** @param {string} path */
  const timeOf = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  for (const folder of foldersIn(cacheFolder())) {
    const usedAtMs = timeOf(listOf(folder));
    const untilMs = usedAtMs === undefined ? (timeOf(join(folder, '..')) ?? 0) + unfinishedMs : usedAtMs + unusedMs;
    if (Date.now() > untilMs) rmSync(join(folder, '..'), { recursive: true, force: true });
  }
}
