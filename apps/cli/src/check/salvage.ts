import { createCoordinationMachine } from '@flotilla/coordination/machine';
import { createProgramMachines } from '@flotilla/coordination/program-machine';
import { dataRange, dataRanges, userKey } from '@flotilla/engine';
import { type metapb, physicalPartOf } from '@flotilla/protocol';
import { gapsBetween, type ReplayedRegion, type ReplayOptions, replayLogs } from '@flotilla/raftstore';
import type { SchedulerDataSummary } from '@flotilla/scheduler';
import { lineageNumbersPerMs } from '@flotilla/scheduler-client';
import { versionIn } from '@flotilla/transaction/store';
import type { CommandContext } from '../command-context.ts';
import { withProgress } from './check-progress.ts';
import type { Examination } from './examine.ts';
import type { Doubt } from './finding.ts';
import { readMembersFile } from './members-file.ts';
import { readPairs } from './read-pairs.ts';

/** The data in the private copy, once the raft log has been applied to them. */
export interface Salvage {
  readonly regions: readonly metapb.Region[];
  readonly replayed: readonly ReplayedRegion[];
  readonly doubts: readonly Doubt[];
}

/** Applies what the raft log has to the copy of the kv database, and tells which keys are doubtful even so. */
export async function salvage(
  context: CommandContext,
  examination: Examination,
  upTo: ReplayOptions['upTo'],
): Promise<Salvage> {
  const { areRecordsDoubtful, copy, doRecordsFit, findings, hasLog, replicas } = examination;
  const doubts = findings.flatMap(({ file, keys }): Doubt[] =>
    keys === 'none' ? [] : [{ keys, reason: `${file} is damaged` }],
  );
  if (!hasLog) {
    const doubt = 'its raft log is damaged';
    const replayed = replicas.map(({ region }) => ({
      region,
      doubt,
      originId: region.id,
      shapes: [region],
      isMerging: false,
    }));
    return { regions: replicas.map(({ region }) => region), replayed, doubts };
  }
  if (!doRecordsFit) doubts.push({ keys: 'any', reason: 'the records of the regions do not fit the raft log' });
  const replayed = await withProgress(context, 'applying the raft log', async () =>
    replayLogs({
      kvEngine: await copy.open('kv'),
      raftEngine: await copy.open('log'),
      replicas,
      machines: [createCoordinationMachine(), createProgramMachines()],
      runtime: context.runtime,
      upTo,
      areStatesDoubtful: areRecordsDoubtful,
      signal: context.interrupt,
    }),
  );
  const doubtAbout = ({ endKey, startKey }: Pick<metapb.Region, 'startKey' | 'endKey'>, reason: string): void => {
    for (const keys of dataRanges(startKey, endKey)) doubts.push({ keys, reason });
  };
  for (const { doubt, region } of replayed) {
    if (doubt !== undefined) doubtAbout(region, `region ${region.id}: ${copy.aboutOriginal(doubt)}`);
  }
  const regions = replayed.map(({ region }) => region);
  for (const gap of gapsBetween(regions)) doubtAbout(gap, 'this store has no record of a replica with these keys');
  return { regions, replayed, doubts };
}

/**
 * Unix milliseconds after every commit in the copy and after every timestamp that `scheduler` has given out, and not before now. A
 * scheduler that was lost may have been ahead of the clock.
 */
export async function timeAfterCommits(
  context: CommandContext,
  examination: Examination,
  scheduler: SchedulerDataSummary | undefined,
): Promise<number> {
  const latestMs = await latestCommitMs(context, examination, scheduler);
  return Math.max(latestMs + 1, scheduler?.timestampMarkMs ?? 0, Math.floor(context.runtime.clock.wallMs()));
}

/** A lost scheduler may have been ahead of all that is known of its time, but not by this much. */
const maxUnknownLeadMs = 365 * 24 * 3_600_000;

/**
 * The physical part of the latest commit in the copy; 0 if there is none. Earlier versions stored any timestamp that a client made up, so a
 * record that lies absurdly far beyond the cluster's time does not count.
 */
export async function latestCommitMs(
  context: CommandContext,
  { copy, directory, ident }: Examination,
  scheduler: SchedulerDataSummary | undefined,
): Promise<number> {
  const clockMs = Math.max(context.runtime.clock.wallMs(), (ident?.lineage?.latest ?? 0) / lineageNumbersPerMs);
  const { timestampLeadMs } = await readMembersFile(directory);
  const limitMs = Math.max(clockMs + timestampLeadMs, scheduler?.timestampMarkMs ?? 0) + maxUnknownLeadMs;
  const kv = await copy.open('kv');
  let latestMs = 0;
  await withProgress(context, 'looking for the latest commit', async (onProgress) => {
    for (const family of ['history', 'write'] as const) {
      const records = dataRange(family, new Uint8Array(0), new Uint8Array(0));
      for await (const pairs of readPairs(kv, records, context.interrupt, onProgress)) {
        for (const { key, value } of pairs) {
          const atMs = physicalPartOf(versionIn(family, userKey(family, key), value) ?? 0n);
          if (atMs <= limitMs) latestMs = Math.max(latestMs, atMs);
        }
      }
    }
  });
  return latestMs;
}
