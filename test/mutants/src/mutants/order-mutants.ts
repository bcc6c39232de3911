import type { Mutant } from '../mutant.ts';

const profile = 'everything';

/** Bugs that show only where features meet: a call that is out of order with another kind of call, or waits for what it does not need. */
export const orderMutants: readonly Mutant[] = [
  {
    id: 'commit-beyond-oracle',
    description:
      "a write that does not fit below the scheduler's next timestamp commits one after its key's newest commit",
    profile,
    edits: [
      {
        module: 'mvcc/committer/step-timestamps',
        find: 'isAlone ? newestCommit : 0n',
        replace: 'newestCommit',
      },
    ],
  },
  {
    id: 'place-kept-at-lock',
    description: "a call counts against its client's limit while it waits for a lock",
    profile,
    edits: [
      {
        module: 'txn-client/contention/lock-wait',
        find: "await during('lock', wait).finally(() => time.heldUpBy(",
        replace:
          "const { workload } = deps.requests.admission; const place = workload.begin(Object.assign(workload.destinationOf(workload, 'locks'), { patientUntilTick: Infinity })); await wait.finally(() => workload.end(place, false)).finally(() => time.heldUpBy(",
      },
      {
        module: 'client/admission/admission',
        find: 'const mostIdleTicks = 10;',
        replace: 'const mostIdleTicks = Infinity;',
      },
    ],
  },
  {
    id: 'place-kept-without-leader',
    description: "a call counts against its client's limit while it waits for a region without a leader",
    profile,
    edits: [
      {
        module: 'client/admission/workload',
        find: 'const destination = new Destination();',
        replace: 'const destination = Object.assign(new Destination(), { patientUntilTick: Infinity });',
      },
      {
        module: 'client/admission/admission',
        find: 'const mostIdleTicks = 10;',
        replace: 'const mostIdleTicks = Infinity;',
      },
    ],
  },
  {
    id: 'place-kept-without-scheduler',
    description: "a call counts against its client's limit while it waits for the scheduler",
    profile,
    edits: [
      {
        module: 'client/admission/workload',
        find: 'timestamps = new Destination();',
        replace: 'timestamps = Object.assign(new Destination(), { patientUntilTick: Infinity });',
      },
      {
        module: 'client/admission/admission',
        find: 'const mostIdleTicks = 10;',
        replace: 'const mostIdleTicks = Infinity;',
      },
    ],
  },
];
