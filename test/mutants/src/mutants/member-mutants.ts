import type { Edit, Mutant } from '../mutant.ts';

const profile = 'schedulers';

const threeMembers: Edit = {
  module: 'scheduler/member/member-plan',
  find: 'return Math.max(wantedMembers, maxReplicas);',
  replace: 'return wantedMembers;',
};

/** Bugs in how members replicate the scheduler, in what they give out while leadership moves, in their number, and in the figure of losses. */
export const memberMutants: readonly Mutant[] = [
  {
    id: 'timestamps-of-a-former-leader',
    description: 'a member that stood still goes on giving out timestamps while another leads',
    profile,
    edits: [{ module: 'scheduler/timestamp-oracle', find: 'this.#writer.requireLeadership();', replace: '' }],
  },
  {
    id: 'stop-keeps-the-scheduler',
    description: "a node that stops as planned leaves the scheduler's other members to an election",
    profile: 'life',
    edits: [{ module: 'server/hand-over', find: 'await host.member?.handOver(deadline.signal);', replace: '' }],
  },
  {
    id: 'stop-keeps-its-regions',
    description: 'a node that stops as planned leaves the regions that it led to an election',
    profile: 'life',
    edits: [{ module: 'server/hand-over', find: 'await store.transferLeadershipAway(deadline.signal);', replace: '' }],
  },
  {
    id: 'time-leaps-at-a-start',
    description: 'a start or a new leader goes on from the mark at once, so that delays and leases end early',
    profile,
    edits: [
      { module: 'scheduler/timestamp-oracle', find: 'clock.monotonicMs() + unusedMs', replace: 'clock.monotonicMs()' },
    ],
  },
  {
    id: 'ids-of-a-former-leader',
    description: 'a member that stood still goes on giving out ids while another leads',
    profile,
    edits: [{ module: 'scheduler/id-allocator', find: 'this.#writer.requireLeadership();', replace: '' }],
  },
  {
    id: 'leader-stays-without-a-lease',
    description: 'a leader whose heir has not campaigned gives out no ids or timestamps for the rest of its term',
    profile,
    edits: [{ module: 'scheduler/member/member-raft', find: 'node.regainLease();', replace: ';' }],
  },
  {
    id: 'marks-without-a-majority',
    description: 'a change of the scheduler is acknowledged before a majority has it',
    profile,
    edits: [
      {
        module: 'scheduler/member/member-raft',
        find: 'this.#proposals.set(node.lastIndex, { term, resolve, reject });',
        replace: 'resolve();',
      },
    ],
  },
  {
    id: 'leads-before-it-has-applied',
    description: 'a new leader goes on from a state that lacks what was committed last',
    profile,
    edits: [
      {
        module: 'scheduler/member/member-raft',
        find: 'return isLeader && !this.#isStopped && this.#applied.term === term ? term : undefined;',
        replace: 'return isLeader && !this.#isStopped ? term : undefined;',
      },
    ],
  },
  {
    id: 'scheduler-of-three',
    description: 'the scheduler has three members however many replicas a region has',
    profile: 'life',
    edits: [threeMembers],
  },
  {
    id: 'extra-members-stay',
    description: 'the scheduler keeps its members when maxReplicas is lowered',
    profile: 'life',
    edits: [{ module: 'scheduler/member/member-plan', find: 'while (mayTrim && ', replace: 'while (false && ' }],
  },
  {
    id: 'removed-member-kept',
    description: 'a node keeps a member that was removed, and so never runs a new one',
    profile: 'life',
    edits: [{ module: 'scheduler/member/volunteer', find: 'await seat.discard();', replace: ';' }],
  },
  {
    id: 'losses-without-the-scheduler',
    description: 'the figure of losses looks at regions alone, while the scheduler has three members',
    profile: 'life',
    edits: [
      threeMembers,
      { module: 'scheduler-client/tolerance/raft-groups', find: ', groupOfScheduler(facts, stores)]', replace: ']' },
    ],
  },
  {
    id: 'losses-by-size',
    description: "the figure of losses is what the cluster's size promises, before replicas and members have got there",
    profile: 'life',
    edits: [
      {
        module: 'scheduler-client/tolerance/tolerance',
        find: 'tolerates: Math.max(0, least.spare),',
        replace:
          'tolerates: (Math.min(facts.maxReplicas, facts.stores.filter(({ status }) => status).length) - 1) >> 1,',
      },
    ],
  },
  {
    id: 'half-is-a-majority',
    description: 'the figure of losses takes half of an even number of voters for a majority',
    profile: 'life',
    edits: [
      {
        module: 'scheduler-client/tolerance/tolerance',
        find: 'Math.floor(voters.length / 2) + 1;',
        replace: 'Math.ceil(voters.length / 2);',
      },
    ],
  },
];
