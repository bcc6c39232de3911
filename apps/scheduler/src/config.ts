import {
  dialAddress,
  isWildcard,
  listenAddress,
  logFormat,
  logLevel,
  OptionsConfigError,
  protectionSchema,
  protectionViolations,
  schemaViolations,
  siteSchema,
  wholeNumber,
} from '@flotilla/program';
import * as z from 'zod';

/** The schema of the options. Its keys are the options' names in configuration files. */
const schema = z.strictObject({
  dataDir: z.string({ error: 'expected a path' }).min(1, { error: 'expected a path' }),
  listen: listenAddress,
  advertise: dialAddress.optional(),
  http: listenAddress,
  join: dialAddress.optional(),
  renewal: z.enum(['on', 'off'], { error: 'expected on or off' }).optional(),
  ...protectionSchema,
  ...siteSchema,
  maxPeerCount: wholeNumber(1, 15),
  maxStoreDownMs: wholeNumber(1000, 86_400_000),
  logLevel,
  logFormat,
  shutdownTimeoutMs: wholeNumber(1, 600_000),
});

/**
 * How a scheduler runs. Addresses are host:port; times are in milliseconds.
 *
 * - `dataDir`: everything the scheduler keeps. One scheduler at a time.
 * - `listen`, `http`: gRPC for stores and clients; health and metrics.
 * - `advertise`: where stores and clients reach `listen`, if elsewhere; the scheduler tells it to whoever asks for members.
 * - `join`: any address of a cluster that has a scheduler, of which this one becomes a member. It replicates what the others have, and
 *   takes the lead when the leading one is lost. A scheduler that has data goes on as what it was.
 * - `renewal`: whether a member with a damaged database gives it up and joins the others anew.
 * - `certs`, `insecure`: one of them is needed where other machines can connect.
 * - `allowHosts`, `allowOrigins`: further names under which HTTP requests are accepted, and sites whose pages may make them; lists with commas.
 * - `maxPeerCount`: replicas of each region in a cluster that begins with this scheduler.
 * - `maxStoreDownMs`: how long a store may be silent before its replicas are replaced, if their leaders miss them too.
 * - `shutdownTimeoutMs`: how long a shutdown waits for calls under way.
 */
export type SchedulerAppConfig = Readonly<z.infer<typeof schema>>;

/** A scheduler reachable from this machine only. */
export const defaultSchedulerAppConfig: SchedulerAppConfig = Object.freeze({
  dataDir: './data/scheduler',
  listen: '127.0.0.1:7400',
  http: '127.0.0.1:7401',
  renewal: 'on',
  insecure: false,
  maxPeerCount: 3,
  maxStoreDownMs: 1_800_000,
  logLevel: 'info',
  logFormat: 'auto',
  shutdownTimeoutMs: 5000,
});

/** A scheduler's configuration that cannot be used, with everything that is wrong with it. */
export class SchedulerAppConfigError extends OptionsConfigError {
  override readonly name = 'SchedulerAppConfigError';
}

/**
 * Completes a configuration with the defaults and freezes it.
 *
 * @throws {SchedulerAppConfigError} with every violation at once.
 */
export function resolveSchedulerAppConfig(partial: Readonly<Record<string, unknown>> = {}): SchedulerAppConfig {
  const given: Readonly<Record<string, unknown>> = { ...defaultSchedulerAppConfig, ...partial };
  const parsed = schema.safeParse(given);
  const violations = schemaViolations(parsed.error, given);
  if (given['listen'] === given['http'] && !String(given['http']).endsWith(':0')) {
    violations.push({ option: 'http', value: given['http'], reason: 'is the same address as listen' });
  }
  if (given['advertise'] === undefined && isWildcard(String(given['listen']))) {
    const reason = `is needed when listen is ${given['listen']}: nobody can dial that`;
    violations.push({ option: 'advertise', reason });
  }
  if (parsed.success) {
    const { advertise, http, listen } = parsed.data;
    const reachable = { program: 'flotilla-scheduler', listeners: { listen, http }, advertise };
    violations.push(...protectionViolations(parsed.data, reachable));
  }
  if (!parsed.success || violations.length > 0) throw new SchedulerAppConfigError(violations);
  return Object.freeze(parsed.data);
}
