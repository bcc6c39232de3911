import { runArchiveSuite } from './archive/suite.ts';
import { runBurstsSuite } from './bursts/suite.ts';
import { runClusterSuite } from './cluster/suite.ts';
import { runCollectionsSuite } from './collections/suite.ts';
import { runConsoleSuite } from './console/suite.ts';
import { runCoordinationSuite } from './coordination/suite.ts';
import { runDiscoverySuite } from './discovery/suite.ts';
import { runEmbeddedSuite } from './embedded/suite.ts';
import { runEtcdSuite } from './etcd/suite.ts';
import { runFreshSuite } from './fresh/suite.ts';
import { runIdleSuite } from './idle/suite.ts';
import { runIdleRegionsSuite } from './idle-regions/suite.ts';
import { runIndexesSuite } from './indexes/suite.ts';
import { runLargeSuite } from './large/suite.ts';
import { runLatencySuite } from './latency/suite.ts';
import { runOrdersSuite } from './orders/suite.ts';
import { runOutagesSuite } from './outages/suite.ts';
import { runOverloadSuite } from './overload/suite.ts';
import { runOverviewSuite } from './overview/suite.ts';
import { runPathSuite } from './path/suite.ts';
import { runPausesSuite } from './pauses/suite.ts';
import { runQueueSuite } from './queue/suite.ts';
import { runRaftSuite } from './raft/suite.ts';
import { runRowsSuite } from './rows/suite.ts';
import { runScaleSuite } from './scale/suite.ts';
import { runSchedulerSuite } from './scheduler/suite.ts';
import { runStartSuite } from './start/suite.ts';
import { runTransactionsSuite } from './transactions/suite.ts';

/** Measures something and prints it line by line; `args` are what follows the suite's name. */
export type Suite = (print: (line: string) => void, args: readonly string[]) => void | Promise<void>;

/** Every suite, by the name it is asked for. */
export const suites: ReadonlyMap<string, Suite> = new Map<string, Suite>([
  ['archive', runArchiveSuite],
  ['bursts', runBurstsSuite],
  ['cluster', runClusterSuite],
  ['collections', runCollectionsSuite],
  ['console', runConsoleSuite],
  ['coordination', runCoordinationSuite],
  ['embedded', runEmbeddedSuite],
  ['etcd', runEtcdSuite],
  ['discovery', runDiscoverySuite],
  ['fresh', runFreshSuite],
  ['idle', runIdleSuite],
  ['idle-regions', runIdleRegionsSuite],
  ['indexes', runIndexesSuite],
  ['large', runLargeSuite],
  ['latency', runLatencySuite],
  ['orders', runOrdersSuite],
  ['outages', runOutagesSuite],
  ['overload', runOverloadSuite],
  ['overview', runOverviewSuite],
  ['path', runPathSuite],
  ['pauses', runPausesSuite],
  ['queue', runQueueSuite],
  ['raft', runRaftSuite],
  ['rows', runRowsSuite],
  ['scale', runScaleSuite],
  ['start', runStartSuite],
  ['transactions', runTransactionsSuite],
  ['scheduler', runSchedulerSuite],
]);
