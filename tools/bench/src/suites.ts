import { runArchiveSuite } from './archive/suite.ts';
import { runClusterSuite } from './cluster/suite.ts';
import { runEmbeddedSuite } from './embedded/suite.ts';
import { runIdleSuite } from './idle/suite.ts';
import { runIndexesSuite } from './indexes/suite.ts';
import { runLatencySuite } from './latency/suite.ts';
import { runMachinesSuite } from './machines/suite.ts';
import { runOrdersSuite } from './orders/suite.ts';
import { runOutagesSuite } from './outages/suite.ts';
import { runOverloadSuite } from './overload/suite.ts';
import { runOverviewSuite } from './overview/suite.ts';
import { runPathSuite } from './path/suite.ts';
import { runQueueSuite } from './queue/suite.ts';
import { runListsSuite } from './rows/lists-suite.ts';
import { runRowsSuite } from './rows/suite.ts';
import { runStartSuite } from './start/suite.ts';
import { runTransactionsSuite } from './transactions/suite.ts';

/** Measures something and prints it line by line; `args` are what follows the suite's name. */
export type Suite = (print: (line: string) => void, args: readonly string[]) => void | Promise<void>;

/** Every suite, by the name it is asked for. */
export const suites: ReadonlyMap<string, Suite> = new Map<string, Suite>([
  ['archive', runArchiveSuite],
  ['cluster', runClusterSuite],
  ['embedded', runEmbeddedSuite],
  ['idle', runIdleSuite],
  ['indexes', runIndexesSuite],
  ['latency', runLatencySuite],
  ['lists', runListsSuite],
  ['machines', runMachinesSuite],
  ['orders', runOrdersSuite],
  ['outages', runOutagesSuite],
  ['overload', runOverloadSuite],
  ['overview', runOverviewSuite],
  ['path', runPathSuite],
  ['queue', runQueueSuite],
  ['rows', runRowsSuite],
  ['start', runStartSuite],
  ['transactions', runTransactionsSuite],
]);
