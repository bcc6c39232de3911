import type { Certificates } from './certificates.ts';
import type { ClientInfo } from './client-info.ts';
import type { Clock } from './clock.ts';
import type { Links } from './links.ts';
import type { Logger } from './logger.ts';
import type { Random } from './random.ts';
import type { Timers } from './timers.ts';

/** The clock, timers, random numbers and logger of a package: passed through constructors, never taken from globals. */
export interface Runtime {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** Fills bytes that no other process draws or can guess, whereas `random` has a seed of 32 bits. A process with a given seed has none. */
  readonly fillSecurely?: ((bytes: Uint8Array) => void) | undefined;
  /** Names this process to people, as `host:pid`. A simulated process has no such name. */
  readonly processName?: (() => string) | undefined;
  /** What the clients in this process tell stores of themselves. Those of a simulated process tell nothing. */
  readonly describeClient?: (() => ClientInfo) | undefined;
  /** The CPU time that all threads of this process have used, in microseconds. A simulated process has none. */
  readonly cpuMicros?: (() => number) | undefined;
  /** With certificates, every connection of the cluster uses mutual TLS; without them, none is encrypted. */
  readonly certificates?: Certificates | undefined;
  /** Whether ports without certificates serve whoever reaches them. Otherwise they serve only this process's user and root. */
  readonly insecure?: boolean | undefined;
  /** With links, a connection goes through another node while the direct way is silent. Without them a scheduler's client makes its own. */
  readonly links?: Links | undefined;
}
