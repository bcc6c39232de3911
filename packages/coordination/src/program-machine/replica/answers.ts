import { inspect, types } from 'node:util';
import { encodeStructured } from '@flotilla/collection';
import { machinepb } from '@flotilla/protocol';
import { limits } from '../limits.ts';

const { Answer, Outcome } = machinepb;
const maxTextLength = 4_096;

/** The size of an answer as all replicas agree on it. Their stacks differ, so an error counts as the longest. */
export function sizeOf({ outcome, value }: machinepb.Answer): number {
  return outcome === Outcome.Done ? value.length : 4 * maxTextLength;
}

/** An answer without a result. */
export function refusal(outcome: machinepb.Outcome, reason: string): machinepb.Answer {
  return Answer.create({ outcome, reason });
}

/** Calls a function of the program. @throws what that throws, and {TypeError} if it returns a promise. */
export function synchronously<Result>(work: () => Result): Result {
  const result = work();
  if (!types.isPromise(result)) return result;
  // Its rejection would end the process.
  result.catch(() => {});
  throw new TypeError('it has returned a promise, and must be synchronous');
}

/** The result of a command or a query, or what it has thrown. */
export function answerOf(work: () => unknown): machinepb.Answer {
  try {
    return Answer.create({ outcome: Outcome.Done, value: encodeResult(synchronously(work)) });
  } catch (error) {
    return Answer.create({ outcome: Outcome.Threw, thrown: thrownOf(error) });
  }
}

/** What a program has thrown, which may be any value. */
export function thrownOf(error: unknown): machinepb.Thrown {
  const textOf = (value: unknown): string =>
    typeof value === 'string' ? value.slice(0, maxTextLength).toWellFormed() : '';
  try {
    const { code, message, name, stack } = Object(error) as Record<string, unknown>;
    const said = message ?? (typeof error === 'string' ? error : inspect(error));
    return { name: textOf(name), message: textOf(said), code: textOf(code), stack: textOf(stack) };
  } catch {
    return machinepb.Thrown.create({ message: 'a value that cannot be read' });
  }
}

function encodeResult(result: unknown): Uint8Array {
  let bytes: Uint8Array;
  try {
    bytes = encodeStructured(result);
  } catch (error) {
    throw new TypeError(`it has run, but its result cannot be sent: ${(error as Error).message}`);
  }
  if (bytes.length <= limits.maxResultBytes) return bytes;
  throw new RangeError(
    `it has run, but its result has ${bytes.length} bytes, and the limit is ${limits.maxResultBytes}`,
  );
}
