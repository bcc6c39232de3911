import { afterEach, expect, it } from 'vitest';
import { buildEtcdGenerator } from '../../src/cluster/etcd-generator.ts';
import { Workshop } from '../../src/cluster/workshop.ts';

const workshops: Workshop[] = [];
afterEach(() => Promise.all(workshops.splice(0).map((workshop) => workshop.clear())));

it('speaks the messages of the load generators, where Go can build it', async (context) => {
  const workshop = new Workshop();
  workshops.push(workshop);
  const command = await buildEtcdGenerator(workshop);
  if (command === undefined) return context.skip('Go or the sources of etcd are missing');
  const name = 'etcd-generator';
  const child = workshop.start({ name, command, args: [], logPath: workshop.logPath(name), channel: 'lines' });
  await child.reply('ready');
  child.send({ type: 'checkOrders' });
  await expect(child.reply('ordersChecked')).rejects.toThrow('etcd-generator: checkOrders: not what a generator does');
  await child.stop();
});
