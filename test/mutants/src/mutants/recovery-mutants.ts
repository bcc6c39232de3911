import type { Edit, Mutant } from '../mutant.ts';

function mutant(id: string, description: string, ...edits: Edit[]): Mutant {
  return { id, description, profile: 'recovery', edits };
}

/** Bugs that leave something stuck after the faults have ended. */
export const recoveryMutants: readonly Mutant[] = [
  mutant('installation-stays-counted', 'a replica that is removed while it installs a snapshot stays counted', {
    module: 'raftstore/peer/snapshot-installer',
    find: 'context.snapshots.endApply({ regionId });\n    const { region, step } = install;',
    replace: 'const { region, step } = install;',
  }),
  mutant('installed-data-stay', 'a replica that is removed while it installs a snapshot leaves its data behind', {
    module: 'raftstore/peer/snapshot-installer',
    find: "if (step === 'drain' || step === 'begin' ||",
    replace: 'if (true ||',
  }),
  mutant('snapshot-files-stay', 'the files of a snapshot stay until the log has passed it', {
    module: 'raftstore/snapshot/snapshot-manager',
    find: '>= config.sentSnapshotMaxAgeMs',
    replace: '>= Infinity',
  }),
  {
    ...mutant('unfinished-files-stay', 'the files of a region worker that died stay until a restart', {
      module: 'raftstore/snapshot/snapshot-manager',
      find: 'await directory.removeUncommitted();',
      replace: '',
    }),
    profile: 'swarm',
  },
  mutant('range-stays-reserved', 'the range of a removed replica stays reserved', {
    module: 'raftstore/peer-host',
    find: 'host.reservedRegions.delete(regionId);',
    replace: '',
  }),
  mutant('leftover-asks-late', 'a replica without a leader waits for ten minutes before it asks the scheduler', {
    module: 'raftstore/peer/leader-watch',
    find: 'ticksOf(config, config.maxLeaderMissingMs)',
    replace: 'ticksOf(config, 600_000)',
  }),
  mutant('blank-leftover-stays', 'a replica without data never learns that its region was merged away', {
    module: 'raftstore/merge/possible-starts',
    find: '[peer.introducedStart]',
    replace: '[]',
  }),
  mutant('machine-split-accepted', "the scheduler accepts a split of coordination's region", {
    module: 'scheduler/region-order',
    find: 'if (neverMerges === true)',
    replace: 'if (false)',
  }),
  mutant('refusal-unheard', 'a leader keeps it to itself that it has refused an order', {
    module: 'raftstore/peer/region-report',
    find: 'refusedOrder: peer.timetable.refusedOrder,',
    replace: '',
  }),
  mutant('lasting-refusal-ignored', 'an operator goes on for as long as its leader refuses it as busy', {
    module: 'scheduler/operator/operator-controller',
    find: '< 2 * this.#quickStepMs()',
    replace: '< Infinity',
  }),
  mutant('log-passes-snapshot', 'the log is compacted past a snapshot that is on its way', {
    module: 'raftstore/peer/compaction-index',
    find: 'isFarTooLong ? appliedIndex : catchUpIndex',
    replace: 'appliedIndex',
  }),
  mutant('overwritten-means-stale', 'a proposal is said to have no effect as soon as its index is proposed again', {
    module: 'raftstore/peer/proposal-queue',
    find: 'let position = this.#waiting.length;',
    replace:
      'while (this.length > 0 && this.#waiting.at(-1).index >= index) this.#waiting.pop().reply(failed(staleCommand(), term));\n' +
      'let position = this.#waiting.length;',
  }),
];
