import { randomFillSync, randomInt } from 'node:crypto';
import { hostname, userInfo } from 'node:os';
import { boundedClient, type ClientInfo } from './client-info.ts';
import { systemClock } from './clock.ts';
import type { Logger } from './logger.ts';
import type { Random } from './random.ts';
import { realTimers } from './real-timers.ts';
import type { Runtime } from './runtime.ts';
import { createSeededRandom } from './seeded-random.ts';
import { createSystemTimers } from './system-timers.ts';

/** The options of {@link createSystemRuntime}. */
export interface SystemRuntimeOptions {
  readonly logger: Logger;
  /** The seed of all random numbers in this process, a safe integer; by default drawn from the system. */
  readonly seed?: number;
  /** When true, a pending timer alone does not keep the process alive; false by default. */
  readonly unref?: boolean;
  /** The name by which operators know this program among the clients of a database. */
  readonly clientName?: string | undefined;
}

/** The runtime of this process: its clock, timers and logger, and random numbers from one seed. Fake timers do not stop it. */
export function createSystemRuntime(options: SystemRuntimeOptions): Runtime {
  let client: ClientInfo | undefined;
  return {
    clock: systemClock,
    timers: createSystemTimers({ unref: options.unref ?? false, source: realTimers }),
    random: options.seed === undefined ? systemRandom() : createSeededRandom(options.seed),
    fillSecurely: options.seed === undefined ? (bytes) => randomFillSync(bytes) : undefined,
    logger: options.logger,
    processName: () => `${hostname()}:${process.pid}`,
    describeClient() {
      client ??= boundedClient({ name: options.clientName, host: hostname(), pid: process.pid, user: accountName() });
      return client;
    },
    cpuMicros: () => {
      const { system, user } = process.cpuUsage();
      return system + user;
    },
  };
}

/** A container may run under an id that has no account. */
function accountName(): string {
  try {
    return userInfo().username;
  } catch {
    return '';
  }
}

/**
 * Random numbers from a seed of the system, which is drawn at the first use: a short command needs none, and need not load `node:crypto`.
 * Fractions only spread pauses and choices, as in any call that is retried, so they need no seed.
 */
function systemRandom(): Random {
  let seeded: Random | undefined;
  const random = (): Random => {
    seeded ??= createSeededRandom(randomInt(2 ** 32));
    return seeded;
  };
  return {
    integer: (minimum, end) => random().integer(minimum, end),
    fraction: () => Math.random(),
    fork: (label) => random().fork(label),
  };
}
