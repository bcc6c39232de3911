// `counting-process.js DIRECTORY` prints the `PathCount` of each kind of put as JSON. It is a process of its own, because V8 counts
// exactly only in code that is loaded after the coverage has begun.
import { createHook } from 'node:async_hooks';
import { Session } from 'node:inspector/promises';
import type { PathCount } from './suite.ts';

const warmUpPuts = 400;
const countedPuts = 400;
/** A function counts if it runs in this share of the puts. That leaves out the work of timers. */
const leastShare = 0.9;
/** The package's entry as the compiler has left it. It imports one module for each source file, where the package ships bundles. */
const entry = new URL('../../../../packages/flotilla/dist/compiled/index.js', import.meta.url);
const packages = new URL('../../../../packages/', import.meta.url).href;

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });

const { open } = (await import(entry.href)) as typeof import('flotilla');
const db = await open(process.argv[2] as string);
const notes = db.collection('notes');
const users = db.collection<{ email: string }>('users');
await users.createIndex('email', { on: 'email', unique: true });
let keys = 0;
const counts = [
  await count('raw put', (key) => db.put(key, 'value')),
  await count("collection's put", (key) => notes.put(key, { email: key })),
  await count('the same with a unique index', (key) => users.put(key, { email: key })),
];
await db.close();
process.stdout.write(JSON.stringify(counts));

async function count(name: string, put: (key: string) => Promise<unknown>): Promise<PathCount> {
  const repeat = async (times: number): Promise<void> => {
    for (let done = 0; done < times; done += 1) await put(`key-${keys++}`);
  };
  await repeat(warmUpPuts);
  // Taking the coverage resets its counters.
  await session.post('Profiler.takePreciseCoverage');
  await repeat(countedPuts);
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const passed = result
    .filter(({ url }) => url.startsWith(packages))
    .flatMap(({ functions, url }) => functions.map(({ ranges }) => ({ url, calls: ranges[0]?.count ?? 0 })))
    .filter(({ calls }) => calls >= leastShare * countedPuts);
  const made = new Map<string, number>();
  const hook = createHook({ init: (_id, type) => made.set(type, (made.get(type) ?? 0) + 1) }).enable();
  await repeat(countedPuts);
  hook.disable();
  const perPut = (total = 0): number => Math.round(total / countedPuts);
  return {
    name,
    files: new Set(passed.map(({ url }) => url)).size,
    functions: passed.length,
    calls: perPut(passed.reduce((sum, { calls }) => sum + calls, 0)),
    promises: perPut(made.get('PROMISE')),
    immediates: perPut(made.get('Immediate')),
  };
}
