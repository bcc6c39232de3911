// A setup file of vitest for the check `stuck-calls`: `FLOTILLA_BUSY_LOOPS` threads compete with the tests for the cores. Unlike
// processes, threads cannot outlive a run that is killed.
import { Worker } from 'node:worker_threads';
import { beforeAll } from 'vitest';

beforeAll(() => {
  const length = Number(process.env.FLOTILLA_BUSY_LOOPS);
  const loops = Array.from({ length }, () => new Worker('for (;;);', { eval: true, execArgv: [] }));
  return () => Promise.all(loops.map((loop) => loop.terminate()));
});
