// @ts-check
// The keys of the journal. A key is a digest of all that a check can load or read, so every rule here errs towards too many inputs.
/** @import { Sources } from './sources.mjs' */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describeMachine, describeNode } from './machine.mjs';
import { isCode, isProduct, projectOf } from './sources.mjs';

/** The compiler's records and the caches of compiled code change without a change of the build. */
const isIncidental = /\.(tsbuildinfo|cache|tmp)$/;
/** Code that runs git can list and read every file. */
const runsGit = /['"`]git['"`+ ]/;
const namesDocs = /\.md\b|[/'"`]docs[/'"`]/;
/** The files around the projects, and the scripts that run the checks. */
const commonAreas = ['', 'tools/dev'];

/** @param {readonly (string | Uint8Array)[]} parts */
export function digestOf(parts) {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part).update('\0');
  return hash.digest('hex').slice(0, 32);
}

/**
 * Files count as inputs area by area. The areas are the docs, the files of tests, each project with what is built of it, the helpers and
 * data in each project's folder `test`, and the files around the projects.
 * @param {string} path
 */
function areaOf(path) {
  const project = projectOf(path);
  if (path.endsWith('.md')) return 'docs';
  // The measured times decide only when a file of tests runs.
  if (path.endsWith('.test.ts') || path.endsWith('/tiers/times.json')) return 'tests';
  return project !== '' && path.startsWith(`${project}/test/`) ? `${project}/test` : project;
}

/** The content of a built checkout, and the machine around it, at one moment. */
export class Inputs {
  /** @type {Map<string, string>} The digest of each source and each built file. */
  #files = new Map();
  /** @type {Map<string, string>} The digest of each area. */
  #areas = new Map();
  /** @type {Map<string, string[]>} The areas that the code of each area names. */
  #named = new Map();
  /** @type {(readonly [string, RegExp])[]} The areas of tools and of tests' helpers, each with the ways in which code can name it. */
  #names;
  #machine;

  /** @param {Sources} sources */
  constructor(sources) {
    this.sources = sources;
    const { root, paths, packages } = sources;
    const builtFolders = [...packages.values()].flatMap(({ project }) => [
      `${project}/dist`,
      `${project}/src/generated`,
    ]);
    const built = builtFolders.flatMap((folder) => filesIn(root, folder)).filter((path) => !isIncidental.test(path));
    /** @param {string} path */
    const digestOfFile = (path) => digestOf([path, readFileSync(join(root, path))]);
    for (const path of [...paths, ...built]) {
      const digest = digestOfFile(path);
      this.#files.set(path, digest);
      this.#areas.set(areaOf(path), digestOf([this.#areas.get(areaOf(path)) ?? '', digest]));
    }
    this.#names = [...this.#areas.keys()]
      .filter((area) => area.includes('/') && !isProduct(`${area}/`))
      .map((area) => {
        const project = projectOf(`${area}/`);
        const rest = area === project ? '[/\'"`]' : '(/|[\'"], *[\'"])test\\b';
        return [area, new RegExp(`[/'"\`]${basename(project)}${rest}`)];
      });
    const code = paths.filter(isCode).map((path) => sources.codeOf(path));
    const variables = code.flatMap((text) => [...text.matchAll(/process\.env(?:\.|\[['"])(\w+)/g)]);
    // Some tests use further data beside the checkout, where there are any.
    const sharedFolders = new Set(code.flatMap((text) => text.match(/\.\.\/shared\/\w+/g) ?? []));
    const sharedFiles = [...sharedFolders].sort().flatMap((folder) => filesIn(root, folder));
    this.#machine = digestOf([
      ...describeMachine(new Set(variables.map(([, name = '']) => name))),
      ...sharedFiles.map(digestOfFile),
    ]);
  }

  /** The key of a check that may read any file. */
  ofEverything() {
    return this.#keyOf([...this.#areas.keys()], [this.#machine]);
  }

  /**
   * The key of a file of tests, or of a tool's main module. It has the machine, the whole product, the file's own project, and the tools
   * and tests' helpers that any of this code names. Code that names a page of the docs may run what the page shows, and so depends on
   * everything but the other files of tests.
   * @param {string} entry
   */
  ofCode(entry) {
    const loaded = this.sources.loadedBy(entry);
    const code = loaded.map((path) => this.sources.codeOf(path));
    if (code.some((text) => runsGit.test(text))) return this.ofEverything();
    const own = [this.#machine, ...loaded.map((path) => this.#files.get(path) ?? '')];
    const all = [...this.#areas.keys()];
    if (code.some((text) => namesDocs.test(text)))
      return this.#keyOf(
        all.filter((area) => area !== 'tests'),
        own,
      );
    const project = projectOf(entry);
    const tests = loaded.filter((path) => areaOf(path) === 'tests');
    const reached = new Set([
      project,
      ...(tests.length > 0 ? [`${project}/test`] : []),
      ...tests.flatMap((path) => this.#namedIn(this.sources.codeOf(path))),
    ]);
    for (const area of reached) for (const next of this.#namedBy(area)) reached.add(next);
    return this.#keyOf([...commonAreas, ...all.filter((area) => isProduct(`${area}/`)), ...reached], own);
  }

  /**
   * The key of a package that only computes, as the simulation does. It has Node, the package, and the packages that it depends on. A house
   * rule sees to it that sources import no others.
   * @param {string} packageName
   */
  ofPackage(packageName) {
    const { packages } = this.sources;
    const names = new Set([packageName]);
    for (const name of names) for (const next of packages.get(name)?.needs ?? []) names.add(next);
    const projects = [...names].flatMap((name) => packages.get(name)?.project ?? []);
    return this.#keyOf([...commonAreas, ...projects], describeNode());
  }

  /**
   * A digest of some sources and built files.
   * @param {(path: string) => boolean} isChosen
   */
  ofFiles(isChosen) {
    return digestOf([...this.#files].filter(([path]) => isChosen(path)).map(([, digest]) => digest));
  }

  /**
   * @param {readonly string[]} areas
   * @param {readonly string[]} more
   */
  #keyOf(areas, more) {
    return digestOf([...[...new Set(areas)].sort().flatMap((area) => this.#areas.get(area) ?? []), ...more]);
  }

  /** @param {string} area */
  #namedBy(area) {
    // The product loads no tool and no test, and the scripts that run the checks name them all.
    if (isProduct(`${area}/`) || commonAreas.includes(area)) return [];
    const { sources } = this;
    const named =
      this.#named.get(area) ??
      this.#namedIn(
        sources.paths
          .filter((path) => isCode(path) && areaOf(path) === area)
          .map((path) => sources.codeOf(path))
          .join('\n'),
      );
    this.#named.set(area, named);
    return named;
  }

  /**
   * The areas that a text names, each with its project.
   * @param {string} code
   */
  #namedIn(code) {
    return this.#names.filter(([, name]) => name.test(code)).flatMap(([area]) => [area, projectOf(`${area}/`)]);
  }
}

/**
 * The files below a folder, as paths from the root.
 * @param {string} root
 * @param {string} folder
 * @returns {string[]}
 */
function filesIn(root, folder) {
  if (statSync(join(root, folder), { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(join(root, folder))
    .sort()
    .flatMap((name) => {
      const stats = statSync(join(root, folder, name), { throwIfNoEntry: false });
      if (stats?.isDirectory()) return filesIn(root, `${folder}/${name}`);
      return stats?.isFile() ? [`${folder}/${name}`] : [];
    });
}
