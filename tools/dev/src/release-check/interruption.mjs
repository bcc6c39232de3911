// @ts-check
import { setMaxListeners } from 'node:events';
import { listProcesses, signal } from './processes.mjs';

/** Aborts at Ctrl-C and other signals, when nobody reads the output any more, and when the npm that has started this process is gone. */
export function interruption() {
  const controller = new AbortController();
  const abort = () => controller.abort();
  setMaxListeners(0, controller.signal);
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, abort);
  process.stdout.on('error', abort);
  if (process.env['npm_lifecycle_event'] === 'release-check') onEndOfNpm(abort);
  return controller;
}

/**
 * npm runs a script through a shell, which may stay between the two and passes no signal on.
 * @param {() => void} listener
 */
function onEndOfNpm(listener) {
  const { ppid } = process;
  const parent = listProcesses().find(({ id }) => id === ppid);
  const npm = parent !== undefined && /^\S*sh -c /.test(parent.command) ? parent.parent : ppid;
  setInterval(() => {
    if (process.ppid !== ppid || !signal(npm, 0)) listener();
  }, 300).unref();
}
