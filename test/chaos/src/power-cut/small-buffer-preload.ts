// Preloaded into the processes of a small run. It shrinks LevelDB's write buffer for the kv database, for which the product has no option.
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { project } from '../package-under-test.ts';
import { scaleOf } from './load.ts';

interface Level {
  readonly location: string;
  _open(options: { readonly writeBufferSize?: number }): Promise<void>;
}

// The thread that opens a database first decides its options.
if (isMainThread) {
  const manifest = createRequire(project === undefined ? import.meta.url : `${project}/package.json`).resolve(
    'flotilla/package.json',
  );
  const prototype: Level = createRequire(manifest)('classic-level').ClassicLevel.prototype;
  const open = prototype._open;
  prototype._open = function (this: Level, options) {
    const { writeBufferSize } = options;
    if (basename(this.location) !== 'kv' || writeBufferSize === undefined) return open.call(this, options);
    return open.call(this, { ...options, writeBufferSize: writeBufferSize * scaleOf.small });
  };
}
