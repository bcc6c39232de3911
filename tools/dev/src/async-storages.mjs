// Before Node 24, an `AsyncLocalStorage` that is in use slows every promise of its process. The product disables its storages when their
// last user ends, but a simulated process that is killed never ends, and a failed step of a migration keeps its fence. The files of a run
// share one process, so the storages are disabled after each file. Their next use enables them again.
import { AsyncLocalStorage } from 'node:async_hooks';
import { afterAll } from 'vitest';

/** Vitest evaluates this module anew for each file. */
const usedStorages = Symbol.for('flotilla.usedAsyncStorages');

if (globalThis[usedStorages] === undefined) {
  globalThis[usedStorages] = new Set();
  const { run } = AsyncLocalStorage.prototype;
  AsyncLocalStorage.prototype.run = function (...args) {
    globalThis[usedStorages].add(this);
    return run.apply(this, args);
  };
}

afterAll(() => {
  for (const storage of globalThis[usedStorages]) storage.disable();
  globalThis[usedStorages].clear();
});
