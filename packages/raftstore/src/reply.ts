import { assert } from '@flotilla/runtime';
import type { CommandResult } from './command-result.ts';

/** Answers one command. Invariant: called exactly once. */
export interface Reply {
  (result: CommandResult): void;
  isAnswered?: boolean;
}

/**
 * Guards a reply, so that a second call is a broken invariant rather than an answer that nobody hears.
 *
 * @throws {InvariantError} from the reply, at its second call.
 */
export function replyOnce(resolve: (result: CommandResult) => void): Reply {
  const reply: Reply = (result) => {
    assert(reply.isAnswered !== true, 'a command is answered once');
    reply.isAnswered = true;
    resolve(result);
  };
  return reply;
}

/** Answers a command unless it has been answered already. For the commands of a failed worker, whose progress is unknown. */
export function answerIfOpen(reply: Reply, result: CommandResult): void {
  if (reply.isAnswered !== true) reply(result);
}

/** A reply that does nothing, for the store's own commands, which it repeats until they take effect. */
export const ignoreReply: Reply = () => {};
