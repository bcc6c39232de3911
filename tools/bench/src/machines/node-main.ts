// One of three processes that replicate a counter as a machine. Its arguments and messages are those of `raft-node/main.go`.
import { groupRange } from '@flotilla/region';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { defineMachine, open } from 'flotilla';
import { GrpcSchedulerClient } from 'flotilla/scheduler-client';
import type { LoadResult } from '../cluster/message.ts';
import { serveRequests } from '../cluster/serve-requests.ts';
import { percentile, Samples } from '../cluster/statistics.ts';

const command = 'x'.repeat(64);
const counter = defineMachine({
  name: 'counter',
  initial: () => ({ bytes: 0 }),
  commands: { add: (state, text: string) => (state.bytes += text.length) },
});

const [directory = '', place = '', ...join] = process.argv.slice(2);
const listen = join[Number(place)] as string;
const db = await open(directory, { listen, join, machines: [counter], timeoutMs: 120_000 });
await db.ready({ replicas: 3, timeoutMs: 120_000 });
const instance = db.machine(counter, 'all');
await instance.call('add', '');
const runtime = createSystemRuntime({ logger: silentLogger });
const scheduler = await GrpcSchedulerClient.connect({ endpoints: join, runtime });

async function isLeader(): Promise<boolean> {
  const { leader } = (await scheduler.getRegion(groupRange({ name: counter.name, number: 0 }).startKey)) ?? {};
  return leader !== undefined && (await scheduler.getStore(leader.storeId))?.address === listen;
}

async function run(callers: number, seconds: number): Promise<LoadResult> {
  const times = new Samples();
  const beganMs = performance.now();
  const call = async (): Promise<void> => {
    for (let sentMs = beganMs; sentMs - beganMs < seconds * 1_000; sentMs = performance.now()) {
      await instance.call('add', command);
      times.add(performance.now() - sentMs);
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  const spent = (performance.now() - beganMs) / 1_000;
  const sorted = times.sorted();
  return {
    operations: times.count,
    seconds: spent,
    p50Ms: percentile(sorted, 0.5),
    p99Ms: percentile(sorted, 0.99),
    errors: 0,
  };
}

serveRequests(async (request, reply) => {
  if (request.type !== 'runCallers') throw new Error(`no request ${request.type} is expected`);
  const none = { operations: 0, seconds: 0, p50Ms: 0, p99Ms: 0, errors: 0 };
  reply({ type: 'loaded', result: (await isLeader()) ? await run(request.callers, request.seconds) : none });
});
process.send?.({ type: 'ready', address: listen });
