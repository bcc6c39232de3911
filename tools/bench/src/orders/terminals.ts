import { setTimeout as sleep } from 'node:timers/promises';
import { drawRequest, type OrderEntry, type OrdersLedger, type OrdersSize, serveRequest } from '@flotilla/orders';
import { createSeededRandom } from '@flotilla/runtime';
import type { TerminalsPlan, TerminalsResult } from '../cluster/message.ts';
import { percentile, Samples } from '../cluster/statistics.ts';

/** Each terminal begins its next transaction when the last has ended. The times are those of all transactions, failed ones too. */
export async function runTerminals(
  application: OrderEntry,
  size: OrdersSize,
  ledger: OrdersLedger,
  { rate, seconds, seed, terminals }: TerminalsPlan,
): Promise<TerminalsResult> {
  const [beganMs, runsBefore] = [performance.now(), application.runs];
  const times = new Samples();
  const failures: string[] = [];
  let begun = 0;
  const work = async (terminal: number): Promise<void> => {
    const random = createSeededRandom(seed).fork(`terminal ${terminal}`);
    while (performance.now() < beganMs + 1_000 * seconds) {
      if (rate !== undefined) await sleep(Math.max(0, beganMs + (1_000 * begun++) / rate - performance.now()));
      const request = drawRequest(random, terminal, size);
      const askedMs = performance.now();
      const error = await serveRequest(application, request, ledger);
      times.add(performance.now() - askedMs);
      if (error !== undefined) failures.push(`${request.type} ${error.code ?? error.message}`);
    }
  };
  await Promise.all(Array.from({ length: terminals }, (_, terminal) => work(terminal)));
  const sorted = times.sorted();
  return {
    commits: times.count - failures.length,
    seconds: (performance.now() - beganMs) / 1_000,
    runs: application.runs - runsBefore,
    p50Ms: percentile(sorted, 0.5),
    p99Ms: percentile(sorted, 0.99),
    failures,
  };
}
