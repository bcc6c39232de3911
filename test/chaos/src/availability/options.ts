import { parseArgs } from 'node:util';
import { wholeNumber } from '../whole-number.ts';
import { partitionFaults } from './partition-fault.ts';

/** The options of `npm run chaos -- partitions`. */
export interface PartitionsOptions {
  readonly nodes: number;
  readonly hasTls: boolean;
  readonly isEmbedded: boolean;
  readonly hasControl: boolean;
  readonly faults: readonly string[];
  readonly holdMs: number;
  readonly limitMs: number;
}

/** The options of `npm run chaos -- busy`. */
export interface BusyOptions {
  readonly loops: number;
  readonly holdMs: number;
  readonly timeoutMs: number;
}

type Parsed<Options> = Options | 'help' | { readonly complaint: string };

const faultLines = Object.entries(partitionFaults).map(([name, { what }]) => `  ${name.padEnd(18)} ${what}`);

/** The text of `--help`. */
export const partitionsUsage = `usage: npm run chaos -- partitions [option ...]

Runs nodes with default settings in network namespaces, and makes one fault after another, each of which leaves a majority. Prints the longest
time without a success for each fault and kind of call, beside etcd if that is on the PATH. Needs root, or user namespaces.

  --nodes N          3 or 5 (3)
  --tls              with certificates
  --embedded         the nodes are programs with a replica each, and make calls too
  --without-etcd     leaves the control out
  --faults LIST      the faults below, by commas (all)
  --seconds S        how long each fault lasts (10)
  --limit-ms N       the longest gap that passes (3000)
  --help             this

${faultLines.join('\n')}
`;

/** The text of `--help`. */
export const busyUsage = `usage: npm run chaos -- busy [option ...]

Runs three nodes and a caller of each kind beside processes that only loop. Passes when no call fails before its deadline, and each kind of
call has at least half its former rate within 5 s after the loops have ended.

  --loops N          busy processes (40)
  --seconds S        how long they run (30)
  --timeout-ms N     the time of each call (60000)
  --help             this
`;

const [flag, text] = [{ type: 'boolean', default: false }, { type: 'string' }] as const;

/** Reads a command line: the options, or what is wrong with it. */
export function parsePartitionsOptions(args: readonly string[]): Parsed<PartitionsOptions> {
  return parsed(() => {
    const flags = { tls: flag, embedded: flag, 'without-etcd': flag, help: flag };
    const options = { ...flags, nodes: text, faults: text, seconds: text, 'limit-ms': text };
    const { values } = parseArgs({ args: [...args], options });
    if (values.help) return 'help';
    const nodes = Number(values.nodes ?? 3);
    if (nodes !== 3 && nodes !== 5) throw new Error('--nodes must be 3 or 5');
    const faults = values.faults?.split(',') ?? Object.keys(partitionFaults);
    const unknown = faults.find((name) => !Object.hasOwn(partitionFaults, name));
    if (unknown !== undefined) throw new Error(`--faults: there is no fault ${JSON.stringify(unknown)}`);
    return {
      nodes,
      hasTls: values.tls,
      isEmbedded: values.embedded,
      hasControl: !values['without-etcd'],
      faults,
      holdMs: 1_000 * (wholeNumber('--seconds', values.seconds, 1) ?? 10),
      limitMs: wholeNumber('--limit-ms', values['limit-ms'], 1) ?? 3_000,
    };
  });
}

/** Reads a command line: the options, or what is wrong with it. */
export function parseBusyOptions(args: readonly string[]): Parsed<BusyOptions> {
  return parsed(() => {
    const { values } = parseArgs({
      args: [...args],
      options: { loops: text, seconds: text, 'timeout-ms': text, help: flag },
    });
    if (values.help) return 'help';
    return {
      loops: wholeNumber('--loops', values.loops, 1) ?? 40,
      holdMs: 1_000 * (wholeNumber('--seconds', values.seconds, 1) ?? 30),
      timeoutMs: wholeNumber('--timeout-ms', values['timeout-ms'], 1) ?? 60_000,
    };
  });
}

function parsed<Options>(parse: () => Options | 'help'): Parsed<Options> {
  try {
    return parse();
  } catch (error) {
    return { complaint: (error as Error).message };
  }
}
