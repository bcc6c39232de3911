// The threads of the store's workers under `open`.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../databases.ts';

/** Runs a program that writes so many MiB, and returns the names of the threads that it has started. */
async function threadsOfRun(directory: string, mebibytes: number, ending: string): Promise<string[]> {
  const program = `
    import { open } from ${JSON.stringify(new URL('../../dist/main/index.js', import.meta.url))};
    const names = [];
    process.on('worker', (worker) => names.push(worker.threadName));
    process.on('exit', () => console.log(JSON.stringify(names)));
    const db = await open(${JSON.stringify(directory)});
    await db.put('small', 'value');
    for (let at = 0; at < ${mebibytes}; at += 1) await db.put('large ' + at, 'x'.repeat(2 ** 20));
    ${ending}`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
  return JSON.parse(stdout);
}

test('a short run starts no thread, also after a long one, whose thread lets the process end', async () => {
  const directory = await temporaryDirectory();
  expect(await threadsOfRun(directory, 2, 'await db.close();')).toEqual([]);
  expect(await threadsOfRun(directory, 18, '')).toEqual(['raft-log-gc']);
  expect(await threadsOfRun(directory, 0, 'await db.close();')).toEqual([]);
});
