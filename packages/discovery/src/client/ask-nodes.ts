import { ClosedError, ConnectionError, ValidationError } from '@flotilla/coordination/directory';
import type { PeerCall, PeerNetwork } from '../peer/peer-network.ts';
import { type ReadAnswer, readAnswer } from '../wire/read-answer.ts';
import { resultCode } from '../wire/result-code.ts';
import type { NodeChoice } from './node-choice.ts';

/**
 * Asks one node after the other, each once, until one answers.
 *
 * @throws {ConnectionError} when none does.
 * @throws {ValidationError} when the registry refuses what was asked.
 */
export async function askNodes(network: PeerNetwork, nodes: NodeChoice, question: PeerCall): Promise<ReadAnswer> {
  let cause: unknown;
  for (let tries = nodes.size; tries > 0; tries -= 1) {
    if (question.signal?.aborted === true)
      throw new ClosedError('the request was aborted', { cause: question.signal.reason });
    const address = nodes.current;
    try {
      const { status, text } = await network.call(address, question);
      const answer = status === 200 ? readAnswer(text) : undefined;
      if (answer?.code === resultCode.invalidRequest) throw new ValidationError(answer.message);
      if (answer !== undefined && answer.code !== resultCode.failed) return answer;
      cause = new Error(`${address} answered ${status}: ${text.slice(0, 200)}`);
    } catch (error) {
      if (error instanceof ValidationError) throw error;
      cause = error;
    }
    nodes.leave(address);
  }
  throw new ConnectionError('no node of the registry answers', { cause });
}
