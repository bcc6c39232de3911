import type { Mutant } from '../mutant.ts';

const verdict = 'raftstore/disk/disk-verdict';

/** Bugs by which a disk that hangs or is slow holds a cluster up, or a healthy one is taken for such a disk. */
export const diskMutants: readonly Mutant[] = [
  {
    id: 'sick-leader-stays',
    description: 'a leader on a sick disk keeps its region',
    profile: 'liveness',
    edits: [{ module: 'raftstore/peer/step-aside', find: '        leaveUnfitStore(peer);', replace: '' }],
  },
  {
    id: 'callers-wait-for-sick-disk',
    description: 'the callers and subscribers of a former leader wait for its disk',
    profile: 'liveness',
    edits: [{ module: 'raftstore/peer/periodic-duties', find: 'releaseFromSickDisk(peer);', replace: '' }],
  },
  {
    id: 'sick-without-comparison',
    description: 'a slow disk counts as sick although the others are no quicker',
    profile: 'liveness',
    edits: [{ module: verdict, find: ' && this.#areOthersQuick()', replace: '' }],
  },
  {
    id: 'sick-for-good',
    description: 'a store whose disk is well again does not return',
    profile: 'liveness',
    edits: [{ module: verdict, find: 'this.#nowMs - state.troubleAtMs >= this.#calmMs', replace: 'false' }],
  },
  {
    id: 'sick-node-counts',
    description: 'a node with a sick disk counts for the losses that the cluster tolerates',
    profile: 'life',
    edits: [{ module: 'scheduler-client/tolerance/raft-groups', find: '(leave ?? sickness)', replace: 'leave' }],
  },
  {
    id: 'sick-scheduler-stays',
    description: 'the leader of the scheduler stays on a sick disk',
    profile: 'life',
    edits: [{ module: 'scheduler/member/member-raft', find: 'this.#options.handOverTo(heir);', replace: '' }],
  },
  {
    id: 'lineage-without-acknowledged',
    description: "a store that cannot write is taken for a copy by the scheduler's next leader",
    profile: 'life',
    edits: [{ module: 'raftstore/store-lineage', find: 'Math.max(1, this.#numbers.length - 1)', replace: '-1' }],
  },
];
