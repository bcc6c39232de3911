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
} from '@flotilla/program';
import { isDialable } from '@flotilla/runtime';
import * as z from 'zod';

const name = z.string({ error: 'expected a name' }).min(1, { error: 'expected a name' });

/** The schema of the options. Its keys are the options' names in configuration files. */
const schema = z.strictObject({
  listen: listenAddress,
  advertise: dialAddress.optional(),
  ...protectionSchema,
  region: name,
  zone: name,
  env: name,
  hostname: name,
  node: z
    .string({ error: 'expected host:port,host:port,…' })
    .refine((text) => addressesOf(text).every(isDialable), { error: 'expected host:port,host:port,…' }),
  zones: z
    .string({ error: 'expected zone=host:port,host:port;zone=…' })
    .refine((text) => Object.entries(zonesOf(text)).every(isZone), {
      error: 'expected zone=host:port,host:port;zone=…',
    }),
  dataDir: z.string({ error: 'expected a path' }).min(1, { error: 'expected a path' }),
  schedules: z.string({ error: 'expected a path' }).min(1, { error: 'expected a path' }).optional(),
  protect: z
    .union([z.boolean(), z.enum(['true', 'false'])], { error: 'expected true or false' })
    .transform((value) => value === true || value === 'true'),
  timeScale: z
    .number({ error: 'expected a number' })
    .refine((value) => value >= 0.001 && value <= 1_000, { error: 'expected a number from 0.001 to 1000' }),
  logLevel,
  logFormat,
});

/**
 * How a node of the registry runs.
 *
 * - `listen`: HTTP, for clients, peers and people.
 * - `advertise`: where clients and peers reach it, if elsewhere.
 * - `certs`, `insecure`: one of them is needed where other machines can connect.
 * - `node`: the nodes of its zone, separated by commas; whether it is among them makes no difference.
 * - `zones`: nodes of other zones, as `zone2=host:port,host:port;zone3=host:port`.
 * - `dataDir`: where the operators' overrides are kept.
 * - `schedules`: a file that says how callers are to spread over zones.
 * - `protect`: whether reads stay closed after a start until a peer was read, for a minute at most.
 * - `timeScale`: factor on all durations of the protocol.
 */
export type DiscoveryAppConfig = Readonly<z.infer<typeof schema>>;

/** A node alone in its zone, reachable from this machine only. */
export const defaultDiscoveryAppConfig: DiscoveryAppConfig = Object.freeze({
  listen: '127.0.0.1:7171',
  insecure: false,
  region: 'region01',
  zone: 'zone01',
  env: 'dev',
  hostname: 'localhost',
  node: '',
  zones: '',
  dataDir: './discovery-data',
  protect: false,
  timeScale: 1,
  logLevel: 'info',
  logFormat: 'auto',
});

/** A node's configuration that cannot be used, with everything that is wrong with it. */
export class DiscoveryAppConfigError extends OptionsConfigError {
  override readonly name = 'DiscoveryAppConfigError';
}

/**
 * Completes a configuration with the defaults and freezes it.
 *
 * @throws {DiscoveryAppConfigError} with every violation at once.
 */
export function resolveDiscoveryAppConfig(
  partial: Readonly<Record<string, unknown>> = {},
  defaults: DiscoveryAppConfig = defaultDiscoveryAppConfig,
): DiscoveryAppConfig {
  const given: Readonly<Record<string, unknown>> = { ...defaults, ...partial };
  const parsed = schema.safeParse(given);
  const violations = schemaViolations(parsed.error, given);
  if (given['advertise'] === undefined && isWildcard(String(given['listen']))) {
    const reason = `is needed when listen is ${given['listen']}: nobody can dial that`;
    violations.push({ option: 'advertise', reason });
  }
  if (parsed.success) {
    const { advertise, listen } = parsed.data;
    violations.push(
      ...protectionViolations(parsed.data, { program: 'flotilla-discovery', listeners: { listen }, advertise }),
    );
  }
  if (!parsed.success || violations.length > 0) throw new DiscoveryAppConfigError(violations);
  return Object.freeze(parsed.data);
}

/** The addresses of a list that is separated by commas. */
export function addressesOf(text: string): string[] {
  return text
    .split(',')
    .map((address) => address.trim())
    .filter((address) => address !== '');
}

/** The nodes of each zone of `zone2=A,B;zone3=C`. */
export function zonesOf(text: string): Record<string, string[]> {
  const parts = text.split(';').filter((part) => part.trim() !== '');
  return Object.fromEntries(
    parts.map((part) => {
      const border = part.indexOf('=');
      return [part.slice(0, Math.max(0, border)).trim(), addressesOf(part.slice(border + 1))];
    }),
  );
}

function isZone([zone, nodes]: readonly [string, readonly string[]]): boolean {
  return zone !== '' && nodes.length > 0 && nodes.every(isDialable);
}
