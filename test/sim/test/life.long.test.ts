import { expect, test } from 'vitest';
import { lifeActions } from '../dist/life/index.js';
import { simulateLife } from '../dist/life/life-simulation.js';
import { SimulatedDriver } from '../dist/life/simulated-driver.js';

test('the model of a life notices a recovery that loses more than it reports', async () => {
  const seed = lifeActions.indexOf('recover');
  const driver = new SimulatedDriver(seed);
  driver.recover = async ([first = 0]) => {
    await driver.wipe(first);
    await driver.start([first], [first]);
    await driver.stop([first], 'gently');
    return [];
  };
  driver.startGivenUp = async () => {};
  expect((await simulateLife(seed, driver)).failure?.message).toMatch(/is undefined instead of|have fallen/);
});

test('one seed gives one life', async () => {
  expect(await simulateLife(3)).toEqual(await simulateLife(3));
});

test('timestamps rise over repeated losses, although the last survivor has no member of the scheduler', async () => {
  const driver = new SimulatedDriver(1);
  const timestampMs = async () => (await driver.scheduler.call(({ timestamps }) => timestamps.allocate(1))).physical;
  const loseAllBut = async (survivor: number): Promise<void> => {
    await driver.stop([0, 1, 2, 3], 'kill');
    await driver.recover([survivor]);
    await driver.start([survivor], [survivor]);
  };
  const live = async (): Promise<void> => {
    await driver.start([0], [0]);
    await loseAllBut(0);
    await loseAllBut(0);
    for (const place of [1, 2, 3]) await driver.start([place], [0]);
    const before = await timestampMs();
    await loseAllBut(3);
    expect(await timestampMs()).toBeGreaterThan(before);
  };
  await driver.cluster.run(live(), 600_000);
});
