// `burst-driver.js open|connect PLACE KIND TIMEOUT_MS`: the program that makes bursts. It is a process of its own, because the large young
// generation of the benchmark's process would hold a whole burst, and each of its collections would take half a second.
import { connect, open } from 'flotilla';
import { type BurstKind, bestCountOf, callOf, doneOfBurst } from '../burst.ts';
import { serveRequests } from '../serve-requests.ts';

const [how, place, kind, timeout] = process.argv.slice(2);
const timeoutMs = Number(timeout);
const call = await callOf(await (how === 'open' ? open : connect)(place, { timeoutMs }), kind as BurstKind);
await bestCountOf(call, timeoutMs);

serveRequests(async (request, reply) => {
  if (request.type === 'stop') process.exit(0);
  if (request.type !== 'burst') throw new Error(`${request.type}: not what the driver of bursts does`);
  const best = await bestCountOf(call, timeoutMs);
  reply({ type: 'burstEnded', best, done: await doneOfBurst(call, request.load * best) });
});
process.send?.({ type: 'ready', address: '' });
