// A process with watchers of a whole collection, which read as fast as they can. Arguments: addresses, collection, watchers.
import { connect } from 'flotilla';
import { serveRequests } from '../serve-requests.ts';

const [addresses, name = '', count] = process.argv.slice(2);
const items = (await connect(addresses, { timeoutMs: 60_000 })).collection(name, { values: 'bytes' });
const watches = Array.from({ length: Number(count) }, () => items.watch());
await Promise.all(watches.map((watch) => watch.next()));
let changes = 0;

serveRequests(async (request, reply) => {
  if (request.type === 'stop') process.exit(0);
  if (request.type !== 'state') throw new Error(`${request.type}: not what watchers do`);
  reply({ type: 'watched', changes });
});
process.send?.({ type: 'ready', address: '' });
await Promise.all(
  watches.map(async (watch) => {
    while ((await watch.next()).done !== true) changes += 1;
  }),
);
