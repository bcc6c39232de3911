import { OrdersLedger, type OrdersSize } from '@flotilla/orders';
import { serveRequests } from '../cluster/serve-requests.ts';
import { type OrdersTarget, reachTarget } from './target.ts';
import { runTerminals } from './terminals.ts';

// `driver-main.js TARGET SIZE`: the terminals of one system of the orders suite, with the database in the same process unless that has
// servers. Both arguments are JSON. The process is ready when it has loaded the initial rows.

const [target, size] = process.argv.slice(2).map((text) => JSON.parse(text)) as [OrdersTarget, OrdersSize];
const application = await reachTarget(target, size);
const ledger = new OrdersLedger();

serveRequests(async (request, reply) => {
  if (request.type === 'runTerminals')
    reply({ type: 'terminalsEnded', result: await runTerminals(application, size, ledger, request.plan) });
  else if (request.type === 'checkOrders') reply({ type: 'ordersChecked', faults: await application.check(ledger) });
  else throw new Error(`${request.type}: not what the driver of the orders suite does`);
});
await application.load();
process.send?.({ type: 'ready', address: '' });
