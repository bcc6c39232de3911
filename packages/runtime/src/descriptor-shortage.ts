import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { poll, type RetryPlan, retry } from './retry.ts';
import type { Runtime } from './runtime.ts';

/** The texts of EMFILE and ENFILE, and musl's for the first. LevelDB and gRPC pass on no code of the system. */
const shortageText = /too many open files|no file descriptors available|\bE[MN]FILE\b/i;

/** What a database needs beyond the descriptors that it has open: for its next files, and for verifying the others when it opens. */
const workingDescriptors = 16;

/**
 * Whether an error, one of its causes, or a status of gRPC, says that a process had no free file descriptor. No file is damaged, so a later
 * call may succeed.
 */
export function lacksDescriptors(error: unknown): boolean {
  const { details, message } = (error ?? {}) as { readonly details?: unknown; readonly message?: unknown };
  return shortageText.test(String(details ?? message)) || (Error.isError(error) && lacksDescriptors(error.cause));
}

/** Whether the process has enough free file descriptors for a database that has stopped for lack of them to start again. */
export function hasFreeDescriptors(): boolean {
  const taken: number[] = [];
  try {
    while (taken.length < workingDescriptors) taken.push(openSync(devNull, 'r'));
    return true;
  } catch (error) {
    return !lacksDescriptors(error);
  } finally {
    for (const descriptor of taken) closeSync(descriptor);
  }
}

/** Runs `start` once the process has free file descriptors, and again for as long as it fails for lack of them. */
export function startWithFreeDescriptors<Result>(
  runtime: Pick<Runtime, 'clock' | 'random' | 'timers'>,
  plan: Pick<RetryPlan, 'policy' | 'signal'>,
  start: () => Promise<Result>,
): Promise<Result> {
  return retry(runtime, { ...plan, mayRetry: lacksDescriptors }, async () => {
    await poll(runtime, plan, hasFreeDescriptors);
    return start();
  });
}
