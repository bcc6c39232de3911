// A user's tests by `simulate`, which every test runner has to pass.
import { expect } from 'vitest';
import type { InstalledProject } from './installed-project.ts';

/** The body of a test. `load` is `require` or `await import`. */
export const simulationsWith = (load: string) => `
  const assert = ${load}('node:assert');
  const timers = ${load}('node:timers/promises');
  const { TransactionError } = ${load}('flotilla');
  const { simulate, SimulationError } = ${load}('flotilla/test');
  await simulate({ seeds: 2, twice: true }, async (sim) => {
    const beganMs = Date.now();
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    await timers.setTimeout(2_000);
    assert.strictEqual(new Date() - beganMs, 3_000);
    assert.strictEqual(Temporal.Now.instant().epochMilliseconds, Date.now());
    await sim.heal();
    const db = await sim.connect('web 1');
    const drawn = Math.random();
    await db.locks.withLock('dock', () => db.queue('jobs').add(drawn));
    assert.strictEqual(await new Promise((resolve) => db.queue('jobs').work((job) => resolve(job.value))), drawn);
    await assert.rejects(db.collection('ships').put('a', () => {}), TransactionError);
  });
  const failure = await simulate({ seed: 7 }, () => assert.fail('planted')).catch((error) => error);
  assert.ok(failure instanceof SimulationError && failure.seed === 7 && failure.cause.message === 'planted');
  assert.ok(Date.now() > Date.UTC(2026, 1));
`;

const unhandled = `
const { simulate } = require('flotilla/test');
simulate({ seed: 3, nodes: 1 }, async () => {
  Promise.reject(new Error('of the program'));
}).catch((error) => console.log(error.seed, error.cause.message)).then(() => {
  simulate({ nodes: 1 }, () => new Promise(() => {}));
  Promise.reject(new Error('of other code'));
});
`;

export async function simulates(project: InstalledProject): Promise<void> {
  const test = `import { test } from 'node:test';\ntest('simulations', async () => { ${simulationsWith('await import')} });`;
  await project.write('simulations.mjs', test);
  const { code, output } = await project.run('simulations.mjs');
  expect(code, output).toBe(0);
  await project.write('unhandled.cjs', unhandled);
  expect(await project.run('unhandled.cjs')).toEqual({
    code: expect.toSatisfy((exit: number) => exit !== 0),
    output: expect.stringMatching(/^3 of the program\n.*\nError: of other code/s),
  });
}
