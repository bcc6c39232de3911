import { parseArgs } from 'node:util';
import { burstKinds } from '../cluster/burst.ts';
import { type Child, ownProcess } from '../cluster/child.ts';
import { UsageError } from '../cluster/options.ts';
import { startSoleNode } from '../cluster/sole-node.ts';
import { median } from '../cluster/statistics.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { wholeNumbers } from '../whole-numbers.ts';

/** The options of the bursts suite, for `--help`. */
export const burstsUsage = `options of the bursts suite:
  --rounds N      bursts of each kind of call (default: 5)
  --timeout-ms N  the timeout of the calls, and the time for which their best rate is measured (default: 2000)
  --load N        a burst has so many times the calls that fit into the timeout (default: 10)`;

interface Options {
  readonly rounds: number;
  readonly timeoutMs: number;
  readonly load: number;
}

/**
 * Measures how much of its best rate a database keeps when a program makes far more calls at once than fit into their timeout.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runBurstsSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  await runInWorkshop(async ({ workshop }) => {
    for (const how of ['open', 'connect']) {
      const address = how === 'connect' ? (await startSoleNode(workshop)).address : undefined;
      for (const kind of burstKinds) {
        const name = `${how}, ${kind}`;
        const driverArgs = [how, address ?? workshop.directoryOf(kind), kind, String(options.timeoutMs)];
        const driver = workshop.start({ ...ownProcess('burst-driver', workshop.logPath(name), driverArgs), name });
        await driver.reply('ready');
        print(`${name}: ${await measure(driver, options)}`);
        await driver.stop();
      }
    }
  });
}

async function measure(driver: Child, { load, rounds, timeoutMs }: Options): Promise<string> {
  const rates: number[] = [];
  const shares: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    driver.send({ type: 'burst', load });
    const { best, done } = await driver.reply('burstEnded');
    rates.push((1_000 * best) / timeoutMs);
    shares.push(done / best);
  }
  const share = median(shares);
  const range = `${Math.min(...shares).toFixed(2)} to ${Math.max(...shares).toFixed(2)}`;
  return `${share.toFixed(2)} of ${Math.round(median(rates))}/s (${range})`;
}

function optionsOf(args: readonly string[]): Options {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({ args: [...args], options: { rounds: text, 'timeout-ms': text, load: text } });
    const { 'timeout-ms': timeoutMs, ...others } = wholeNumbers({
      rounds: 5,
      'timeout-ms': 2_000,
      load: 10,
      ...values,
    });
    return { ...others, timeoutMs };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
