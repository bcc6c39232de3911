// Most errors are made where an answer arrives or a timer fires, or so deep that the ten frames of a stack end inside Flotilla. While a
// promise's handler runs, V8 can still name the functions that await the promise. So their frames cost nothing until a call fails.
import { FlotillaError } from '@flotilla/runtime';

/** The calls of a burst that are refused together share an error, which names only the first of them, so that a refusal stays cheap. */
const maxCallers = 8;
const callersOf = new WeakMap<Error, number>();

/** A function that is running, and from whose caller on the frames are wanted. */
export type Handler = (...args: never[]) => unknown;

/** The frames of the functions that have called a handler, or await its promise. */
export function awaitingFrames(handler: Handler): string[] {
  const holder = { stack: '' };
  Error.captureStackTrace(holder, handler);
  // Libraries for source maps drop the word `async`, so the frames cannot be told by it.
  return String(holder.stack)
    .split('\n')
    .slice(1)
    .filter((frame) => !frame.includes('node:internal/'));
}

/** Adds the awaiting functions to the stack of one of Flotilla's errors. What the program has thrown stays as it is. */
export function nameCaller(error: unknown, handler: Handler): void {
  if (!(error instanceof FlotillaError)) return;
  const callers = callersOf.get(error) ?? 0;
  if (callers === maxCallers) return;
  callersOf.set(error, callers + 1);
  const { stack } = error;
  if (typeof stack !== 'string') return;
  const known = new Set(stack.split('\n'));
  const missing = awaitingFrames(handler).filter((frame) => !known.has(frame));
  Reflect.set(error, 'stack', [stack, ...missing].join('\n'));
}

/** As `nameCaller`, for a wait whose error comes from a timer or a signal, and which no observer sees. */
export function namingCaller<Result>(wait: Promise<Result>): Promise<Result> {
  return wait.catch(rethrow);
}

function rethrow(error: unknown): never {
  nameCaller(error, rethrow);
  throw error;
}
