import { fileURLToPath } from 'node:url';
import { isUrl } from '@flotilla/runtime';

/**
 * The path that the first argument of `open` names; `undefined` for a database in memory.
 *
 * @throws {TypeError} for what is neither a path nor a `file:` URL.
 */
export function directoryOf(given: string | URL): string | undefined {
  if (given === undefined) {
    throw new TypeError(
      "the directory is undefined, as an unset variable is; write open('./data'), or open(':memory:') to keep nothing",
    );
  }
  const path = pathOf(given);
  if (path === '') throw new TypeError("the directory is empty; write open('./data'), or open(':memory:')");
  return path === ':memory:' ? undefined : path;
}

function pathOf(given: string | URL): string {
  if (isUrl(given)) {
    if (given.protocol === 'file:') return fileURLToPath(given);
    throw new TypeError(
      `the directory must be a path or a file: URL, got a ${given.protocol} URL; connect reaches a cluster`,
    );
  }
  if (typeof given !== 'string') {
    throw new TypeError(`the directory must be a string or a file: URL, as in open('./data'); got ${typeof given}`);
  }
  if (given.startsWith('file:/')) return fileURLToPath(given);
  // As in SQLite, file:data is a relative path. The parser of URLs would make it /data.
  return given.startsWith('file:') ? decodeURIComponent(given.slice('file:'.length)) : given;
}
