import { randomBytes } from 'node:crypto';
import { serveRequests } from '../cluster/serve-requests.ts';
import { runCallers, runFlood } from './arrivals.ts';
import { type OverloadTarget, reachTarget } from './target.ts';

// `driver-main.js TARGET VALUE_BYTES`: one program of the overload suite. The target is JSON.

/** The puts of all programs go to so many keys, at random. */
const keys = 100_000;
const values = Array.from({ length: 64 }, () => randomBytes(Number(process.argv[3])));
const pick = (count: number): number => Math.floor(Math.random() * count);
const put = await reachTarget(JSON.parse(process.argv[2] ?? '') as OverloadTarget);
const call = () => put(`key-${pick(keys)}`, values[pick(values.length)] as Buffer);

serveRequests(async (request, reply) => {
  if (request.type === 'flood') reply({ type: 'floodEnded', result: await runFlood(call, request.plan) });
  else if (request.type === 'runCallers')
    reply({ type: 'callersEnded', done: await runCallers(call, request.callers, request.seconds) });
  else throw new Error(`${request.type}: not what the driver of the overload suite does`);
});
process.send?.({ type: 'ready', address: '' });
