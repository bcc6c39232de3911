// Lets a log or a worker write zeros in a directory. Prints the writes of zeros, by their KiB, and the syncs.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const [who, path] = process.argv.slice(2);
const mib = 1024 * 1024;
const calls = [];
const flagsOf = new Map();

function follow(names, note) {
  for (const name of names) {
    fs[name] = new Proxy(fs[name], {
      apply(real, _, parameters) {
        const result = real(...parameters);
        note(parameters, result);
        return result;
      },
    });
  }
}

follow(['openSync'], ([, flags], fd) => flagsOf.set(fd, flags));
follow(['fdatasync', 'fdatasyncSync'], () => calls.push('sync'));
follow(['write', 'writeSync'], ([fd, bytes, offset, length]) => {
  if (length > 1024 && bytes[offset + 1024] === 0) calls.push(length / 1024);
  if ((flagsOf.get(fd) & fs.constants.O_DSYNC) !== 0) calls.push('sync');
});
syncBuiltinESMExports();

const { LogEngine, NodeLogDisk, performSegmentTask } = await import('../dist/index.js');
if (who === 'worker') performSegmentTask(path, { type: 'prepare', name: 'next', bytes: 2 * mib + 2048 });
else {
  const log = new LogEngine(new NodeLogDisk(path, { monotonicMs: () => 0 }));
  const batch = log.batch();
  batch.put(Uint8Array.of(1), Buffer.alloc(mib, 1));
  await log.write(batch, { sync: true });
  await log.close();
}
process.stdout.write(JSON.stringify(calls));
