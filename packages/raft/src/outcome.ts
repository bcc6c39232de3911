/**
 * The outcome of a proposal: appended or passed on; dropped, because there is no leader to take it, leadership is being transferred, or too
 * much is uncommitted; or, for a change of membership that this leader cannot make now, refused: an empty entry stands in its place.
 */
export type ProposeOutcome = 'accepted' | 'proposalDropped' | 'confChangeRefused';

/** The outcome of a read: waiting for its `ReadState`, or dropped because no leader is known or too many wait. */
export type ReadOutcome = 'accepted' | 'readDropped';

/**
 * The outcome of a message: taken in (which includes being ignored as stale), a proposal that was dropped, a message that only a node
 * itself may make, an answer from a non-member, or a malformed message. All but the first change nothing.
 */
export type StepOutcome = 'ok' | 'proposalDropped' | 'stepLocalMessage' | 'stepPeerNotFound' | 'stepMalformed';
