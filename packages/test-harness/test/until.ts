// The waits in real time that the tests of all packages share. Their deadline only ends a wait that hangs, so that it cannot go on
// beside later tests.
import { HopelessError, waitUntil } from '../src/processes/wait-until.ts';

const limitMs = 120_000;

/** Resolves once the condition is truthy. An error of the condition ends the wait. */
export async function until(holds: () => unknown): Promise<void> {
  const look = async (): Promise<boolean> => {
    try {
      return Boolean(await holds());
    } catch (cause) {
      throw new HopelessError(String(cause), { cause });
    }
  };
  await waitUntil(String(holds), look, limitMs);
}

/** Repeats a check until it no longer throws, and resolves with its result. */
export async function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  const { result } = await waitUntil(String(check), async () => ({ result: await check() }), limitMs);
  return result;
}
