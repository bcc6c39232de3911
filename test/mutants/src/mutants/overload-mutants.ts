import type { Mutant } from '../mutant.ts';

const profile = 'overload';
const door = 'server/door/door';
const gate = 'server/door/gate';

/** Bugs of a store's door, which show only while more work is offered than the store can do. */
export const overloadMutants: readonly Mutant[] = [
  {
    id: 'refused-request-runs',
    description: 'a request that the door has refused is carried out all the same',
    profile,
    edits: [
      {
        module: door,
        find: 'resolve(Promise.resolve(refusal).then(errand.refused))',
        replace: 'resolve(errand.run({ setAside() {} }).then(() => errand.refused(refusal)))',
      },
    ],
  },
  {
    id: 'door-without-limit',
    description:
      "the door lets every request in at once, so that raft's messages and light programs wait behind a flood",
    profile,
    edits: [
      { module: gate, find: 'this.#workingWeight + this.#endedWeight < limit && !isTooMuchStuck', replace: 'true' },
    ],
  },
  {
    id: 'renewal-waits-at-door',
    description: "the renewal of a lock waits behind its client's new writes",
    profile,
    edits: [
      {
        module: 'server/door/demands',
        find: 'return demands.get(path)?.(request);',
        replace: 'return (path === Transactions.kvTxnHeartBeat.path ? write : demands.get(path))?.(request);',
      },
    ],
  },
  {
    id: 'refused-bytes-kept',
    description: 'the bytes of a request that is refused after a wait go on taking room at the door',
    profile,
    edits: [
      {
        module: gate,
        find: '#refuse(ticket, cause) {',
        replace: '#refuse(ticket, cause) { this.#waitingBytes += ticket.demand.bytes;',
      },
    ],
  },
];
