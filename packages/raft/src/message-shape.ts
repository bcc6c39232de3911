import type { Message } from './message.ts';

/**
 * Whether a message is well formed for its type: entries of an append follow each other and what precedes them, with terms that do not
 * fall; a snapshot message has a snapshot.
 *
 * A peer that keeps to the protocol sends nothing else. A malformed message must not get into the log.
 */
export function isWellFormed(message: Message): boolean {
  switch (message.type) {
    case 'MsgApp':
      return hasCoherentEntries(message);
    case 'MsgSnap':
      return message.snapshot !== undefined;
    default:
      return true;
  }
}

/** No node enters a term above this. Terms travel as safe integers, and a node that could reach none higher could never campaign again. */
const highestTerm = 2 ** 52;

/** The largest plausible difference of terms within a group: an election in every millisecond takes seven weeks to reach it. */
const widestTermGap = 2 ** 32;

/**
 * Whether elections can have brought a peer to the term that a message names, as a node in `ownTerm` sees it. One message of a higher term
 * draws a whole group there, so that an impossible term must be refused. A node that knows no term yet has nothing to compare with.
 */
export function isTermPlausible({ term }: Message, ownTerm: number): boolean {
  return term <= highestTerm && (ownTerm === 0 || term - ownTerm <= widestTermGap);
}

function hasCoherentEntries(message: Message): boolean {
  let { index, logTerm: term } = message;
  for (const entry of message.entries) {
    index += 1;
    if (entry.index !== index || entry.term < term || entry.term > message.term) return false;
    term = entry.term;
  }
  return true;
}
