// LevelDB lets the threads of one process share a database, each through a handle of its own. The rule of `snapshot-epochs.ts` holds
// for all of them together, so one thread, the host, does the writes and the bookkeeping, and the others are its guests.
//
// Which thread is the host stands in memory that threads inherit from the one that starts them. So when this module is loaded, it makes
// that memory, listens for threads that end, and joins the addon gate, which threads inherit in the same way.

import { createHash } from 'node:crypto';
import { types } from 'node:util';
import {
  BroadcastChannel,
  getEnvironmentData,
  receiveMessageOnPort,
  setEnvironmentData,
  threadId,
  type Worker,
} from 'node:worker_threads';
import { InvariantError, joinAddonGate } from '@flotilla/runtime';

const environmentKey = '@flotilla/engine: databases';
const endsChannel = '@flotilla/engine: ended threads';
/** Paths that a process can have had open; a place in the table is never given back. Memory is taken for those in use only. */
const places = 65_536;

const table = sharedTable();
/** For each place a hash of the path; 0 is a free place. */
const paths = new BigInt64Array(table, 0, places);
/** For each place the thread that is the host, as its id + 1; 0 is none. */
const hosts = new Int32Array(table, places * 8, places);

process.on('worker', announceEnd);
joinAddonGate();

function sharedTable(): SharedArrayBuffer {
  const inherited: unknown = getEnvironmentData(environmentKey);
  if (types.isSharedArrayBuffer(inherited)) return inherited;
  const created = new SharedArrayBuffer(places * 12);
  setEnvironmentData(environmentKey, created as unknown as string);
  return created;
}

/** Makes this thread the host of a database; `false` when there is one. */
export function acquireHost(path: string): boolean {
  return Atomics.compareExchange(hosts, placeOf(path), 0, threadId + 1) === 0;
}

/** The thread id of a database's host; `undefined` when there is none. */
export function hostOf(path: string): number | undefined {
  const host = Atomics.load(hosts, placeOf(path));
  return host === 0 ? undefined : host - 1;
}

/** Ends what `acquireHost` began. */
export function releaseHost(path: string): void {
  Atomics.compareExchange(hosts, placeOf(path), threadId + 1, 0);
}

/** Listens for threads that end. */
export interface ThreadWatch {
  /** Reports now what would otherwise be reported in a later turn of the event loop. */
  catchUp(): void;
  stop(): void;
}

/** Calls `onEnd` for each thread that ends, terminated or not. */
export function watchThreads(onEnd: (threadId: number) => void): ThreadWatch {
  const channel = new BroadcastChannel(endsChannel);
  channel.onmessage = (event) => onEnd((event as { data: number }).data);
  channel.unref();
  const receive = (): number | undefined => receiveMessageOnPort(channel as never)?.message;
  return {
    catchUp: () => {
      for (let ended = receive(); ended !== undefined; ended = receive()) onEnd(ended);
    },
    stop: () => channel.close(),
  };
}

function announceEnd(worker: Worker): void {
  const { threadId: id } = worker;
  worker.once('exit', () => {
    for (let place = hosts.indexOf(id + 1); place >= 0; place = hosts.indexOf(id + 1, place + 1)) {
      Atomics.compareExchange(hosts, place, id + 1, 0);
    }
    const channel = new BroadcastChannel(endsChannel);
    channel.postMessage(id);
    channel.close();
  });
}

function placeOf(path: string): number {
  const hash = createHash('sha256').update(path).digest().readBigInt64BE() || 1n;
  for (let step = 0; step < places; step += 1) {
    const place = (Number(BigInt.asUintN(16, hash)) + step) % places;
    const found = Atomics.compareExchange(paths, place, 0n, hash);
    if (found === 0n || found === hash) return place;
  }
  throw new InvariantError('more databases than a process can open', { places });
}
