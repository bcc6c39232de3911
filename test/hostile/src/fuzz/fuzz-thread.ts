// Runs inputs against one parser. The input under way stands in shared memory, so that it outlives a thread that hangs or runs out of heap.
import { parentPort, workerData } from 'node:worker_threads';
import { createSeededRandom, systemClock } from '@flotilla/runtime';
import { backup, bbolt } from './file-targets.ts';
import type { FuzzTask } from './fuzz.ts';
import { grpcServer } from './grpc-targets.ts';
import { json, protobuf } from './message-targets.ts';
import { mutate } from './mutation.ts';
import { frames, hpack, http2 } from './network-targets.ts';

const maxCpuMs = 2_000;
const maxBufferBytes = 256 * 1024 * 1024;
const maxKeptInputs = 2_000;

const { counters, current, directory, inputs, name, seconds, seed } = workerData as FuzzTask;
const target = {
  backup: backup(directory),
  bbolt: bbolt(directory),
  frames,
  'grpc-server': grpcServer,
  hpack,
  http2,
  json,
  protobuf,
}[name];
const random = createSeededRandom(seed).fork(name);
const kept = [...(await target.samples())];
const outcomes = new Set<string>();
const pick = (): Uint8Array => kept[random.integer(0, kept.length)] as Uint8Array;

const endMs = systemClock.monotonicMs() + seconds * 1_000;
for (let count = 1; count <= inputs && systemClock.monotonicMs() < endMs; count += 1) {
  const input = mutate(pick(), pick(), random);
  current.set(input);
  counters.set([count, input.length]);
  const before = process.cpuUsage();
  const outcome = await target.run(Buffer.from(input));
  const { system, user } = process.cpuUsage(before);
  if (system + user > maxCpuMs * 1_000)
    throw new Error(`the input took ${Math.round((system + user) / 1_000)} ms of CPU`);
  if ((count % 64 === 0 || name === 'bbolt') && process.memoryUsage().arrayBuffers > maxBufferBytes) {
    throw new Error(`buffers hold more than ${maxBufferBytes} bytes`);
  }
  if (!outcomes.has(outcome) && kept.length < maxKeptInputs) {
    outcomes.add(outcome);
    kept.push(input);
  }
}
parentPort?.postMessage(outcomes.size);
