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
  expect((await simulateLife(174)).failure).toBeUndefined();
});
