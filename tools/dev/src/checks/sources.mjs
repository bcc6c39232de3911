// @ts-check
import { readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { git } from './git.mjs';

/**
 * The folder of the project that a path lies in, or an empty text for the files around the projects.
 * @param {string} path
 */
function projectOf(path) {
  return /^(?:packages|apps|tools|test)\/[^/]+(?=\/)/.exec(path)?.[0] ?? '';
}

/**
 * Whether a path belongs to what users get, as against tests and tools.
 * @param {string} path
 */
function isProduct(path) {
  return /^(packages|apps)\/[^/]+\/(?!test\/)/.test(path);
}

/** @param {string} path */
function isCode(path) {
  return /\.[cm]?[jt]s$/.test(path);
}

/** The files of a checkout that git does not ignore, by their paths from the root, and what their code refers to. */
export class Sources {
  /** @type {Map<string, string>} The size and the time of each file, when it was listed. */
  #stamps = new Map();
  /** @type {Map<string, string>} */
  #code = new Map();
  /** @type {Map<string, string[]>} */
  #references = new Map();

  /** @param {string} root */
  constructor(root) {
    this.root = root;
    for (const path of git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').sort()) {
      const stamp = this.#stampOf(path);
      if (stamp !== undefined) this.#stamps.set(path, stamp);
    }
    this.paths = [...this.#stamps.keys()];
    /** The folders of the workspace packages, by their names. */
    this.projects = new Map(
      this.paths
        .filter((path) => path === `${projectOf(path)}/package.json`)
        .map((path) => [String(JSON.parse(readFileSync(join(root, path), 'utf8')).name), projectOf(path)]),
    );
  }

  /** The first file that has been written or removed since it was listed. New files do not count, since tests may make some. */
  findChange() {
    return this.paths.find((path) => this.#stampOf(path) !== this.#stamps.get(path));
  }

  /**
   * The text of a file of code, without the lines that are only comments.
   * @param {string} path
   */
  codeOf(path) {
    const code =
      this.#code.get(path) ??
      readFileSync(join(this.root, path), 'utf8').replace(/^\s*(\/\/|\/\*\*.*\*\/$|\* ).*$/gm, '');
    this.#code.set(path, code);
    return code;
  }

  /**
   * A file, and the code of tests and tools that the file imports or starts, however indirectly. The product's code is left out.
   * This reads the code's text and may miss a file, so it decides only in which lane a test runs.
   * @param {string} entry
   */
  loadedBy(entry) {
    const loaded = new Set([entry]);
    for (const path of loaded) for (const next of this.#referencesOf(path)) loaded.add(next);
    return [...loaded];
  }

  /** @param {string} path */
  #referencesOf(path) {
    const references =
      this.#references.get(path) ??
      [...this.codeOf(path).matchAll(/['"`](\.\.?\/[^'"`\s]+|@[\w-]+\/[\w-]+)/g)]
        .flatMap(([, name = '']) => (name.startsWith('@') ? this.#filesOf(name) : this.#sourceAt(path, name)))
        .filter((each) => isCode(each) && !isProduct(each));
    this.#references.set(path, references);
    return references;
  }

  /** @param {string} packageName */
  #filesOf(packageName) {
    const project = this.projects.get(packageName);
    if (project === undefined || isProduct(`${project}/`)) return [];
    return this.paths.filter((path) => path.startsWith(`${project}/src/`));
  }

  /**
   * The file that a relative path names, or the source of the built module that it names.
   * @param {string} from
   * @param {string} relativePath
   */
  #sourceAt(from, relativePath) {
    const path = posix.join(posix.dirname(from), relativePath);
    return [path, path.replace('/dist/', '/src/').replace(/\.js$/, '.ts')].filter((each) => this.#stamps.has(each));
  }

  /** @param {string} path */
  #stampOf(path) {
    const stats = statSync(join(this.root, path), { throwIfNoEntry: false });
    return stats?.isFile() ? `${stats.size} ${stats.mtimeMs}` : undefined;
  }
}
