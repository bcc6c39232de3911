import type { Mutant } from '../mutant.ts';

const profile = 'liveness';
const contact = 'raftstore/peer/leader-contact';
const link = 'rpc/link/watched-link';

/** Bugs by which a majority that is alive does not serve. */
export const livenessMutants: readonly Mutant[] = [
  {
    id: 'never-relayed',
    description: 'no other node is asked to relay while the direct way is silent',
    profile,
    edits: [{ module: link, find: 'search.tryWhenDue(() => this.#otherRoutes());', replace: '' }],
  },
  {
    id: 'silent-address-awaited',
    description: 'an address that nobody reaches is waited for until the deadline of each call',
    profile,
    edits: [{ module: link, find: 'isSilent && search.hasHeardRelay', replace: 'false' }],
  },
  {
    id: 'only-relay-not-asked',
    description:
      'the relay in use is not asked whether it is alive, so that a client with a single relay waits for a silent address',
    profile: 'scenes',
    edits: [
      { module: link, find: '.relays().map(', replace: '.relays().filter((via) => via !== this.#route.via).map(' },
    ],
  },
  {
    id: 'silent-connection-kept',
    description: 'the connections of a way that was given up stay open, with their calls',
    profile,
    edits: [{ module: 'rpc/link/link-traffic', find: 'socket.destroy(reason);', replace: ';' }],
  },
  {
    id: 'former-leader-keeps-callers',
    description: 'a leader that has lost its quorum leaves its pending commands without an answer',
    profile,
    edits: [{ module: contact, find: 'this.#node.ticksWithoutLeader >= this.#leaderlessLimitTicks', replace: 'false' }],
  },
  {
    id: 'unheard-follower-keeps-watches',
    description: 'a follower whose answers do not reach the leader goes on serving watches, which get no more changes',
    profile,
    edits: [{ module: contact, find: "type === 'MsgHeartbeat'", replace: 'false' }],
  },
  {
    id: 'lost-quorum-counted-late',
    description: 'a former leader counts its time without a quorum only from when it stepped down',
    profile,
    edits: [{ module: 'raft/node/transition', find: 'quorumHeardTick(raft);', replace: 'raft.ticks;' }],
  },
];
