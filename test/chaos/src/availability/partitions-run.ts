import type { Runtime } from '@flotilla/runtime';
import { runCommand, SystemCommandError } from '../world/command.ts';
import { Network } from '../world/network.ts';
import { type CallKind, callKinds, longestGapMs, readRecords } from './call-record.ts';
import { hasEtcd, startEtcd } from './etcd-subject.ts';
import { startFlotilla } from './flotilla-subject.ts';
import { createNodeDisks, type NodeDisks } from './node-disks.ts';
import type { PartitionsOptions } from './options.ts';
import { type PartitionFault, partitionFaults, type Scene } from './partition-fault.ts';
import { awaitService, type Subject, violationsOf } from './subject.ts';
import { withVerdict } from './verdict.ts';

/** The longest gap of each kind of call, over all callers that have a majority. */
type Gaps = ReadonlyMap<CallKind, number>;

const recoveryLimitMs = 60_000;
/** Links return to the direct way within this time after a fault, so that the next fault finds them there. */
const calmMs = 6_000;

/** Makes each fault under etcd and then under Flotilla, and prints the table of gaps. Only for a process that is isolated. */
export function runPartitions(
  options: PartitionsOptions,
  runtime: Runtime,
  say: (line: string) => void,
): Promise<boolean> {
  return withVerdict(say, async (directory, judge) => {
    runCommand('ip', 'link', 'set', 'lo', 'up');
    const needsDisks = (name: string): boolean => partitionFaults[name]?.needsDisks === true;
    const disks = options.faults.some(needsDisks) ? tryNodeDisks(directory, options.nodes, say) : undefined;
    const faults = options.faults.filter((name) => disks !== undefined || !needsDisks(name));
    const site = { directory, disks, network: Network.create(options.nodes), nodes: options.nodes };
    const play = async (subject: Subject, hear: (name: string, gaps: Gaps) => void): Promise<void> => {
      for (const [at, name] of faults.entries()) {
        if (at > 0 && subject.kinds.length > 1) await runtime.timers.sleep(calmMs);
        try {
          hear(name, await measure(subject, partitionFaults[name] as PartitionFault, site, options.holdMs, runtime));
        } catch (error) {
          if (!(error instanceof SystemCommandError)) throw error;
          say(`skipped: ${name}, which this machine cannot make: ${error.message}`);
        }
      }
    };
    const control = new Map<string, number | undefined>();
    if (options.hasControl && hasEtcd()) {
      say('measuring etcd');
      const etcd = startEtcd(site);
      await play(etcd, (name, gaps) => control.set(name, gaps.get('etcd'))).finally(() => etcd.close());
    }
    const subject = await startFlotilla(site, options, runtime);
    try {
      say(`the longest time without a success, in seconds:\n${lineOf('', [...callKinds, 'etcd itself'])}`);
      await play(subject, (name, gaps) => {
        say(lineOf(name, [...gaps.values(), control.get(name)].map(secondsOf)));
        const late = [...gaps].filter(([, gapMs]) => gapMs > options.limitMs);
        judge(late.map(([kind, gapMs]) => `${name}: ${kind} was not served for ${secondsOf(gapMs)} s`));
      });
      await awaitService(subject, recoveryLimitMs);
      judge(violationsOf(subject));
    } finally {
      await subject.close();
    }
  });
}

function tryNodeDisks(directory: string, nodes: number, say: (line: string) => void): NodeDisks | undefined {
  try {
    return createNodeDisks(directory, nodes);
  } catch (error) {
    if (!(error instanceof SystemCommandError)) throw error;
    say(`skipped: the faults of disks, which this machine cannot make: ${error.message}`);
    return undefined;
  }
}

async function measure(
  subject: Subject,
  fault: PartitionFault,
  { disks, network }: Pick<Scene, 'disks' | 'network'>,
  holdMs: number,
  { timers }: Runtime,
): Promise<Gaps> {
  const nodes = await subject.arrange(fault.regionsAt ?? 0);
  const [leader = 0, ...others] = nodes;
  await awaitService(subject, recoveryLimitMs);
  const heal = fault.make({ disks, leader, network, nodes, others, subject, timers });
  const fromMs = Date.now();
  await timers.sleep(holdMs);
  const toMs = Date.now();
  heal();
  const served = subject.callers.filter(({ node }) => node !== leader || fault.losesLeader !== true);
  const logs = served.map(({ logPath }) => readRecords(logPath));
  const gapOf = (kind: CallKind): number =>
    Math.max(...logs.map((records) => longestGapMs(records, kind, fromMs, toMs)));
  return new Map(subject.kinds.map((kind) => [kind, gapOf(kind)]));
}

function lineOf(name: string, cells: readonly string[]): string {
  return (
    name.padEnd(12) +
    cells.map((cell, at) => cell.padStart(2 + Math.max(4, (callKinds[at] ?? 'etcd itself').length))).join('')
  );
}

function secondsOf(ms: number | undefined): string {
  return ms === undefined ? '-' : (ms / 1_000).toFixed(1);
}
