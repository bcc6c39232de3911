// Preloaded on Linux through NODE_OPTIONS, and so in every thread and child process: makes Node's files and signals follow the rules that
// libuv has on Windows. Which files are open is read from /proc, so the handles of other threads and of LevelDB count too. What native
// code does itself is not restricted.
const { ChildProcess } = require('node:child_process');
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const { basename, dirname, resolve } = require('node:path');
const { promisify } = require('node:util');

const { readdirSync, readFileSync, readlinkSync } = fs;
const realPlatform = process.platform;

function refuse(code, syscall, path) {
  throw Object.assign(new Error(`${code}: refused as on Windows, ${syscall} ${path ?? ''}`), { code, syscall, path });
}

/** Adds a check before, and a change of the result after, all three forms of a function of `fs`. */
function restrict(name, check, change = (result) => result) {
  const [withCallback, blocking, promising] = [fs[name], fs[`${name}Sync`], fs.promises[name]];
  fs[`${name}Sync`] = (...args) => {
    check(...args);
    return change(blocking(...args), ...args);
  };
  fs[name] = (...args) => {
    const done = args.pop();
    const attempt = async () => {
      check(...args);
      return change(await promisify(withCallback)(...args), ...args);
    };
    attempt().then((result) => done(null, result), done);
  };
  if (promising === undefined) return;
  fs.promises[name] = async (...args) => {
    check(...args);
    return change(await promising(...args), ...args);
  };
}

function openFiles() {
  return readdirSync('/proc/self/fd').flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch {
      // Closed meanwhile.
      return [];
    }
  });
}

/** A name has none of the forbidden characters, and is not that of a removed file which is still open: such a file keeps its name. */
function checkName(syscall, path) {
  if (typeof path !== 'string' || path.includes('node_modules')) return;
  if (/[<>:"|?*]/.test(path)) refuse('ENOENT', syscall, path);
  if (openFiles().includes(`${resolve(path)} (deleted)`)) refuse('EPERM', syscall, path);
}

/** `FlushFileBuffers` needs a handle that may write. */
function checkFlush(descriptor) {
  const [, flags] = /^flags:\s*([0-7]+)$/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1'));
  const mayWrite = Number.parseInt(flags, 8) & (fs.constants.O_WRONLY | fs.constants.O_RDWR);
  if (!mayWrite) refuse('EPERM', 'fsync');
}

function restrictHandle(handle) {
  if (typeof handle === 'number') return handle;
  const { sync } = handle;
  handle.sync = handle.datasync = async () => {
    checkFlush(handle.fd);
    await sync.call(handle);
  };
  return handle;
}

function withRemovedFiles(names, directory, options) {
  if (typeof directory !== 'string' || options?.withFileTypes) return names;
  const removed = openFiles().filter((path) => path.endsWith(' (deleted)') && dirname(path) === resolve(directory));
  return [...new Set([...names, ...removed.map((path) => basename(path, ' (deleted)'))])];
}

/** Everybody seems to have every right. */
function withoutModeBits(stats) {
  if (typeof stats?.mode === 'number') stats.mode = (stats.mode & ~0o7777) | 0o666;
  return stats;
}

restrict('fsync', checkFlush);
restrict('fdatasync', checkFlush);
restrict('open', (path) => checkName('open', path), restrictHandle);
restrict('stat', (path) => checkName('stat', path), withoutModeBits);
restrict('readdir', () => {}, withRemovedFiles);
for (const name of ['writeFile', 'appendFile', 'mkdir', 'unlink', 'rm'])
  restrict(name, (path) => checkName(name, path));
restrict('rename', (from, to) => {
  checkName('rename', from);
  checkName('rename', to);
  // An open file may be renamed, but not replaced.
  if (openFiles().includes(resolve(to))) refuse('EPERM', 'rename', from);
});
syncBuiltinESMExports();

/** The few signals that Windows knows end a process at once. Standard error tells of it, so that a test can tell this from a shutdown. */
function asOnWindows(signal = 'SIGTERM') {
  if (signal === 0) return 0;
  if (!['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGKILL'].includes(signal)) refuse('ERR_UNKNOWN_SIGNAL', 'kill');
  process.stderr.write(`TerminateProcess for ${signal}\n`);
  return 'SIGKILL';
}

const killProcess = process.kill.bind(process);
process.kill = (pid, signal) => (pid < 0 ? refuse('ESRCH', 'kill') : killProcess(pid, asOnWindows(signal)));
const killChild = ChildProcess.prototype.kill;
ChildProcess.prototype.kill = function kill(signal) {
  return killChild.call(this, asOnWindows(signal));
};

// Only Flotilla's own code is told that it runs on Windows. Libraries with native code would load the wrong binary.
Object.defineProperty(process, 'platform', {
  get: function platform() {
    const trace = {};
    Error.captureStackTrace(trace, platform);
    return String(trace.stack).split('\n')[1]?.includes('/node_modules/flotilla/dist/') ? 'win32' : realPlatform;
  },
});
