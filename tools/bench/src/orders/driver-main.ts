import type { OrdersSize } from '@flotilla/orders';
import { serveRequests } from '../cluster/serve-requests.ts';
import type { JobName } from './options.ts';
import { type OrdersTarget, reachTarget } from './target.ts';
import { runTerminals } from './terminals.ts';

// `driver-main.js TARGET JOB SIZE`: the terminals of one system of the orders suite, with the database in the same process unless that has
// servers. All arguments are JSON. The process is ready when it has loaded the initial rows.

const [target, name, size] = process.argv.slice(2).map((text) => JSON.parse(text)) as [
  OrdersTarget,
  JobName,
  OrdersSize,
];
const job = await reachTarget(target, name, size);

serveRequests(async (request, reply) => {
  if (request.type === 'runTerminals') reply({ type: 'terminalsEnded', result: await runTerminals(job, request.plan) });
  else if (request.type === 'checkOrders') reply({ type: 'ordersChecked', faults: await job.check() });
  else throw new Error(`${request.type}: not what the driver of the orders suite does`);
});
await job.load();
process.send?.({ type: 'ready', address: '' });
