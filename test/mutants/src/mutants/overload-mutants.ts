import type { Mutant } from '../mutant.ts';

const profile = 'overload';
const controller = 'server/admission/admission-controller';
const workQueue = 'server/admission/work-queue';

/** Bugs of a store's admission controller, which show only while more work is offered than the store can do. */
export const overloadMutants: readonly Mutant[] = [
  {
    id: 'refused-request-runs',
    description: 'a request that the admission controller has refused is carried out all the same',
    profile,
    edits: [
      {
        module: controller,
        find: 'resolve(Promise.resolve(refusal).then(errand.refused))',
        replace: 'resolve(errand.run({ setAside() {} }).then(() => errand.refused(refusal)))',
      },
    ],
  },
  {
    id: 'admission-without-limit',
    description:
      "the admission controller lets every request in at once, so that raft's messages and light programs wait behind a flood",
    profile,
    edits: [
      {
        module: workQueue,
        find: 'this.#workingWeight + this.#endedWeight < limit && !isTooMuchStuck',
        replace: 'true',
      },
    ],
  },
  {
    id: 'renewal-waits-for-admission',
    description: "the renewal of a lock waits behind its client's new writes",
    profile,
    edits: [
      {
        module: 'server/admission/demands',
        find: 'return demands.get(path)?.(request);',
        replace: 'return (path === Transactions.kvTxnHeartBeat.path ? write : demands.get(path))?.(request);',
      },
    ],
  },
  {
    id: 'refused-bytes-kept',
    description: 'the bytes of a request that is refused after a wait go on taking room in the admission controller',
    profile,
    edits: [
      {
        module: workQueue,
        find: '#refuse(ticket, cause) {',
        replace: '#refuse(ticket, cause) { this.#waitingBytes += ticket.demand.bytes;',
      },
    ],
  },
];
