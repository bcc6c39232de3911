// Turns on Node's compile cache for a command. All commands of the package load this file before their own code.
//
// Invariant: only this user can write the cache, since it holds code that the command runs. Node's default directory lies in the shared
// temporary one, where another user could have made it first. So the commands use the user's own cache directory, or go without a cache.
const { mkdirSync, statSync } = require('node:fs');
const { enableCompileCache, flushCompileCache } = require('node:module');
const { dirname, isAbsolute, join } = require('node:path');

/** Node writes the cache at the exit, which a server may never reach. */
const flushAfterMs = 5_000;
const { HOME = '', LOCALAPPDATA = '', NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE, XDG_CACHE_HOME } = process.env;
const usual = { darwin: join(HOME, 'Library', 'Caches'), win32: LOCALAPPDATA }[process.platform];
const caches = XDG_CACHE_HOME || (usual ?? join(HOME, '.cache'));
const directory = join(caches, 'flotilla');

// With either variable Node has decided already.
if (!NODE_COMPILE_CACHE && !NODE_DISABLE_COMPILE_CACHE && isAbsolute(caches) && [caches, directory].every(isOwn)) {
  enableCompileCache(directory);
  setTimeout(flushCompileCache, flushAfterMs).unref();
}

/** Makes a missing directory, but never inside that of another user, as in the home that `sudo` may pass on. */
function isOwn(path) {
  try {
    if (statSync(path, { throwIfNoEntry: false }) === undefined && isOwn(dirname(path))) {
      mkdirSync(path, { mode: 0o700, recursive: true });
    }
    const { mode, uid } = statSync(path);
    return process.platform === 'win32' || (uid === process.geteuid() && (mode & 0o022) === 0);
  } catch {
    return false;
  }
}
