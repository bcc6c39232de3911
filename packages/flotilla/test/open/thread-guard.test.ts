import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

// The tests of the engine show that the guard keeps terminations out of the addon.

test('importing the package guards the termination of threads, and another copy adds no second guard', async () => {
  const [entry, copy] = ['../../dist/main/index.js', '../../../runtime/dist/index.js'].map((path) =>
    JSON.stringify(new URL(path, import.meta.url)),
  );
  const program = `
    import { Worker } from 'node:worker_threads';
    const plain = Worker.prototype.terminate;
    await import(${entry});
    const guarded = Worker.prototype.terminate;
    (await import(${copy})).guardWorkerThreads();
    const worker = new Worker('for (;;);', { eval: true, execArgv: [] });
    await new Promise((resolve) => worker.once('online', resolve));
    console.log(JSON.stringify([guarded !== plain, Worker.prototype.terminate === guarded, await worker.terminate()]));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
  expect(JSON.parse(stdout)).toEqual([true, true, 1]);
});
