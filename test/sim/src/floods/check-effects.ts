// What the calls of floods have left in the database has to agree with what their callers were told.
import { ViolationError } from '../violation-error.ts';
import { type FloodCall, type Flooder, floodCollections, floodCounter, floodPrefix } from './flooder.ts';

/** A call in a few words, for people. */
export function describeFloodCall({ error, id, kind, tookMs }: FloodCall): string {
  const end = error === undefined ? 'succeeded' : `failed with ${error.reason ?? error.code} (${error.message})`;
  return `the ${kind} ${id} has ${end} after ${Math.round(tookMs)} ms`;
}

/** An acknowledged write is there once, a refused or failed one is not, and a transaction is whole. @throws {ViolationError} */
export async function checkEffects(calls: readonly FloodCall[], { database, raw }: Flooder): Promise<void> {
  const rawKeys = new Set<string>();
  for await (const page of raw.scanPages({ start: Buffer.from(floodPrefix), end: Buffer.from(`${floodPrefix}~`) }))
    for (const { key } of page) rawKeys.add(Buffer.from(key).toString());
  // The keys are asked for by name, since the probes of regions leave foreign values in the collections.
  const entries = calls.filter(({ kind }) => kind === 'put' || kind === 'transaction');
  const keys = [floodCounter, ...entries.map(({ id }) => id)];
  const [[counter = 0, ...first], [, ...second]] = await Promise.all([
    database.collection<number>(floodCollections[0]).getMany(keys),
    database.collection<number>(floodCollections[1]).getMany(keys),
  ]);
  for (const call of calls) if (call.kind === 'raw put') checkEffect(call, Number(rawKeys.has(floodPrefix + call.id)));
  for (const [place, call] of entries.entries()) {
    checkEffect(call, first[place] ?? 0);
    if (call.kind === 'transaction' && first[place] !== second[place])
      throw new ViolationError(`flood: ${describeFloodCall(call)}, and only half of it is there`);
  }
  const increments = calls.filter(({ kind }) => kind === 'increment');
  const least = increments.filter(({ error }) => error === undefined).length;
  const most = least + increments.filter(({ error }) => error?.code === 'outcomeUnknown').length;
  if (counter < least || counter > most)
    throw new ViolationError(`flood: the counter is ${counter}, although ${least} to ${most} increments took effect`);
}

function checkEffect(call: FloodCall, times: number): void {
  const { error } = call;
  const isRight =
    error?.code === 'outcomeUnknown' && error.reason === undefined ? times <= 1 : times === Number(!error);
  if (!isRight) throw new ViolationError(`flood: ${describeFloodCall(call)}, and its write is there ${times} times`);
}
