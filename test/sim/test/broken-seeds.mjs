// Preloaded into the simulation's program, it gives the threads this `playSeed`, whose seeds break their thread in one way each.
import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

export async function playSeed(seed) {
  if (seed === 1) await new Promise(() => setImmediate(crash));
  if (seed === 2) await new Promise(() => {});
  if (seed === 3) for (;;);
  if (seed === 4) process.exit(7);
  await new Promise(() => setInterval(() => {}, 60_000));
}

function crash() {
  throw new Error('a planted crash');
}

const hook = `export const resolve = (name, context, next) =>
  next(name === './play-seed.js' ? ${JSON.stringify(import.meta.url)} : name, context);`;
if (!isMainThread) register(`data:text/javascript,${encodeURIComponent(hook)}`);
