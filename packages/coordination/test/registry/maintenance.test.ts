import { expect, it } from 'vitest';
import { RegistryWorld, ttlMs } from './registry-world.ts';

async function begin() {
  const world = await RegistryWorld.open();
  const [app, operator] = [world.client('app'), world.client('operator')];
  const registration = await world.register(app, 'a');
  const setHealth = (health: 'maintenance' | 'healthy') =>
    world.run(operator.registry.updateHealth('orders', 'a', health));
  const restart = () => world.register(world.client('restarted'), 'a');
  return { world, app, operator, registration, setHealth, restart };
}

it.each(['close', 'deregister', 'crash'])(
  'maintenance outlasts a restart after a %s, until it is ended',
  async (end) => {
    const { world, app, operator, registration, setHealth, restart } = await begin();
    await setHealth('maintenance');
    if (end === 'close') await world.run(registration.close());
    else if (end === 'deregister') await world.run(app.registry.deregister('orders', 'a'));
    else app.network.isCut = true;
    await world.world.advance(2 * ttlMs);
    expect(await world.stored('a')).toBeUndefined();
    expect(await world.run(operator.registry.names())).toEqual([]);
    const again = await restart();
    expect([again.info.health, await world.discovered(operator)]).toEqual(['maintenance', []]);
    await setHealth('healthy');
    await world.run(again.close());
    await world.register(operator, 'a');
    expect(await world.discovered(operator)).toEqual(['a']);
  },
);

it('maintenance can be ended while the instance is away, which leaves no key', async () => {
  const { world, registration, setHealth, restart } = await begin();
  await setHealth('maintenance');
  await world.run(registration.close());
  await setHealth('healthy');
  expect(await world.stored('a/maintenance')).toBeUndefined();
  await expect(setHealth('healthy')).rejects.toMatchObject({ code: 'conflict' });
  expect((await restart()).info.health).toBe('healthy');
});

it('maintenance that a registration sets for itself ends with it', async () => {
  const { world, registration, restart } = await begin();
  await world.run(registration.updateHealth('maintenance'));
  await world.run(registration.close());
  expect((await restart()).info.health).toBe('healthy');
});
