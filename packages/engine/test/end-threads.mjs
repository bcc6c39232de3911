// Ends threads that use a database, in the way that the first argument names, and prints what came of it. A fault ends the process by a signal.
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { guardWorkerThreads } from '@flotilla/runtime';
import { openClassicLevelEngine } from '../dist/index.js';

const keyOf = (number) => Buffer.from(`key ${number}`);
const keys = 4_000;

async function start(role, path, more) {
  const worker = new Worker(new URL(import.meta.url), { workerData: { role, path, ...more } });
  await once(worker, 'message');
  return worker;
}

async function fill(engine, count) {
  const batch = engine.batch();
  for (let number = 0; number < count; number += 1) batch.put(keyOf(number), Buffer.alloc(100, number));
  await engine.write(batch, { sync: false });
}

const outcomeOf = (read) =>
  Promise.resolve()
    .then(read)
    .then(
      () => 'served',
      (error) => error.code,
    );

const roles = {
  async host({ path }) {
    await openClassicLevelEngine({ path });
    parentPort.on('message', () => process.exit());
    parentPort.postMessage('open');
  },
  async sibling({ path }) {
    const engine = await openClassicLevelEngine({ path });
    const reads = [
      () => Array.from({ length: keys }, (_, number) => engine.getSync(keyOf(number))),
      () => engine.get(keyOf(1)),
      () => engine.scan({ start: keyOf(0) }),
      () => engine.approximateSize({ start: keyOf(0) }),
    ];
    parentPort.on('message', async () => parentPort.postMessage(await Promise.all(reads.map(outcomeOf))));
    parentPort.postMessage('open');
  },
  /** Makes iterators as fast as it can, and so does a thread of its own if `hasChild`. */
  async scanner({ path, hasChild }) {
    const engine = await openClassicLevelEngine({ path });
    await fill(engine, 1);
    if (hasChild) await start('scanner', path);
    parentPort.postMessage('scanning');
    const scan = async () => {
      for (;;) await engine.scan({ start: keyOf(0), limit: 1 });
    };
    await Promise.all(Array.from({ length: 32 }, scan));
  },
  /** Stays in one function of the addon for a while, as a thread does that has lost its core there. */
  async lingerer({ path, name, marks }) {
    const addon = createRequire(import.meta.url)('classic-level/binding');
    const call = addon[name];
    addon[name] = (...args) => {
      parentPort.postMessage('inside');
      Atomics.wait(marks, 0, 0, 200);
      const result = call(...args);
      Atomics.store(marks, 0, 1);
      return result;
    };
    const { openLevel } = await import('../dist/open-level.js');
    const level = await openLevel(path, { createIfMissing: true });
    const key = keyOf(0);
    await level.put(key, key);
    await level.del(key);
    await level.batch([{ type: 'put', key, value: key }]);
    await level.batch().put(key, key).write();
    await level.getMany([key]);
    await level.iterator().all();
    await level.snapshot().close();
    await level.clear();
    parentPort.on('message', () => {});
  },
};

const ways = {
  /** The database is opened anew after it is filled, so that its pairs lie in a table and are read through the block cache. */
  async siblings(path, how) {
    const engine = await openClassicLevelEngine({ path });
    await fill(engine, keys);
    await engine.close();
    const [host, sibling] = [await start('host', path), await start('sibling', path)];
    const read = async () => {
      sibling.postMessage('read');
      return (await once(sibling, 'message'))[0];
    };
    const before = await read();
    if (how === 'exits') host.postMessage('exit');
    await (how === 'exits' ? once(host, 'exit') : host.terminate());
    const after = await read();
    const reopened = await openClassicLevelEngine({ path });
    const kept = (await reopened.scan({ start: keyOf(0) })).length;
    await sibling.terminate();
    return { before, after, kept };
  },
  async scanners(path, rounds) {
    guardWorkerThreads();
    for (let round = 0; round < Number(rounds); round += 1) {
      const worker = await start('scanner', path, { hasChild: round % 2 === 1 });
      await sleep(20);
      await worker.terminate();
    }
    return 'survived';
  },
  async lingerers(path, ...names) {
    guardWorkerThreads();
    const cutShort = [];
    for (const name of names) {
      const marks = new Int32Array(new SharedArrayBuffer(4));
      await (await start('lingerer', join(path, name), { name, marks })).terminate();
      if (marks[0] === 0) cutShort.push(name);
    }
    return cutShort;
  },
  /** Nothing here asks for the gate. */
  async exit(path) {
    const marks = new Int32Array(new SharedArrayBuffer(4));
    await start('lingerer', path, { name: 'iterator_init', marks });
    process.on('exit', () => console.log(JSON.stringify({ hasReturned: marks[0] === 1 })));
    process.exit();
  },
};

if (isMainThread) {
  const [way, ...args] = process.argv.slice(2);
  console.log(JSON.stringify(await ways[way](...args)));
} else {
  await roles[workerData.role](workerData);
}
