import { parseArgs } from 'node:util';
import { mostLines, type OrdersSize } from '@flotilla/orders';
import { UsageError } from '../cluster/options.ts';
import { wholeNumbers } from '../whole-numbers.ts';

/** The systems by the names that `--systems` takes, with their titles, in the order of the table. */
export const systemTitles = {
  sqlite: 'SQLite',
  postgres: 'PostgreSQL alone',
  open: '`open`',
  standbys: 'PostgreSQL, waiting for one of two standbys',
  nodes: 'three nodes',
} as const;

/** A system of the orders suite. */
export type OrdersSystemName = keyof typeof systemTitles;

const jobNames = ['orders', 'receipts'] as const;

/** What the terminals do: order entry, or receipts that all raise one total. */
export type JobName = (typeof jobNames)[number];

/** The options of the orders suite. */
export interface OrdersOptions {
  readonly job: JobName;
  readonly systems: readonly OrdersSystemName[];
  readonly terminals: readonly number[];
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  /** For how long all systems work side by side at `ageingRate`, before they are warmed up. */
  readonly ageSeconds: number;
  /** Whether each system does all its rounds in a row, and each round is printed. */
  readonly isSustained: boolean;
  readonly size: OrdersSize;
  /** The size at which the nodes cut their regions; their default unless given. */
  readonly regionBytes: number | undefined;
  readonly peers: string | undefined;
  readonly postgresDirectory: string | undefined;
}

/** The transactions a second with which a system ages. All systems keep this rate together, and so end with the same data. */
export const ageingRate = 20;

const systemNames = Object.keys(systemTitles) as OrdersSystemName[];

/** The options of the orders suite, for `--help`. */
export const ordersUsage = `options of the orders suite:
  --job NAME         orders, or receipts: each transaction adds a receipt and raises one total (default: orders)
  --systems LIST     some of ${systemNames.join(',')} (default: all)
  --terminals LIST   how many terminals work at once (default: 1,16,64)
  --rounds N         rounds for each number of terminals (default: 3)
  --seconds N        the length of a round for one system (default: 10)
  --warm-up N        seconds of work for each system before the first round (default: 15)
  --age N            seconds in which all systems first do ${ageingRate} transactions a second, side by side (default: none)
  --sustained        each system does its rounds in a row, and each is printed (other defaults: 16 terminals, 20 rounds of 60 s)
  --warehouses N     warehouses, of ten districts each (default: 4)
  --customers N      customers of a district (default: 300)
  --items N          items, at least ${mostLines} (default: 10000)
  --region-mb N      the nodes cut regions of N MB, as if they had far more data (default: their own setting)
  --peers DIR        a project that has pg and better-sqlite3, or "none" (default: npm installs them for the run)
  --postgres DIR     the directory of PostgreSQL's programs (default: on the PATH, or the newest in /usr/lib/postgresql)`;

/** @throws {UsageError} for arguments that it does not know. */
export function parseOrdersOptions(args: readonly string[]): OrdersOptions {
  try {
    const text = { type: 'string' } as const;
    const ofLoad = { job: text, terminals: text, rounds: text, seconds: text, 'warm-up': text, age: text };
    const ofData = { warehouses: text, customers: text, items: text, 'region-mb': text };
    const ofSystems = { systems: text, peers: text, postgres: text };
    const options = { ...ofLoad, ...ofData, ...ofSystems, sustained: { type: 'boolean' } } as const;
    const { values } = parseArgs({ args: [...args], options });
    const { customers = 300, items = 10_000, sustained = false, warehouses = 4, 'region-mb': regionMb } = values;
    const { rounds = sustained ? 20 : 3, seconds = sustained ? 60 : 10 } = values;
    const size = { ...wholeNumbers({ warehouses, customers, items }), districts: 10 };
    if (size.items < mostLines) throw new Error(`--items needs at least ${mostLines}, which one order may have`);
    const counts = (values.terminals ?? (sustained ? '16' : '1,16,64')).split(',');
    return {
      ...wholeNumbers({ rounds, seconds }),
      job: jobOf(values.job),
      systems: systemsOf(values.systems),
      terminals: [...new Set(counts.map((count) => wholeNumber('terminals', count)))],
      warmUpSeconds: wholeNumber('warm-up', values['warm-up'] ?? 15),
      ageSeconds: values.age === undefined ? 0 : wholeNumber('age', values.age),
      isSustained: sustained,
      size,
      regionBytes: regionMb === undefined ? undefined : 1e6 * wholeNumber('region-mb', regionMb),
      peers: values.peers,
      postgresDirectory: values.postgres,
    };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

function wholeNumber(name: string, given: string | number): number {
  return wholeNumbers({ [name]: given })[name] as number;
}

function jobOf(given = 'orders'): JobName {
  const name = jobNames.find((one) => one === given);
  if (name === undefined) throw new Error(`--job takes ${jobNames.join(' or ')}, and not "${given}"`);
  return name;
}

function systemsOf(list: string | undefined): OrdersSystemName[] {
  const names = list?.split(',') ?? systemNames;
  const unknown = names.find((name) => !Object.hasOwn(systemTitles, name));
  if (unknown !== undefined) throw new Error(`--systems takes some of ${systemNames.join(',')}, and not "${unknown}"`);
  return systemNames.filter((name) => names.includes(name));
}
