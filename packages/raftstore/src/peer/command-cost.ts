import type { raft_cmdpb } from '@flotilla/protocol';
import { withoutVersion } from '@flotilla/region';
import type { Operation } from '../apply/command.ts';
import type { KeySpan } from '../load/key-sampler.ts';
import { sampledKeyBytes } from '../load/replica-cost.ts';
import type { Replica } from './replica.ts';

/**
 * Counts a command as a client's request. The commands by which transactions write their records, open a snapshot or confirm the
 * leader are left out: their requests were counted with the users' keys, through the leader's view.
 */
export function noteCommand(
  { flow, region }: Pick<Replica, 'flow' | 'region'>,
  request: raft_cmdpb.RaftCmdRequest,
  type: 'read' | 'write',
  operations: readonly Operation[],
): void {
  const [first] = operations;
  if (first === undefined || request.header?.hasRecords === true) return;
  if (first.type === 'snap') {
    if (first.startKey?.length) flow.cost.noteRequest('scan', operations, spanOf);
    return;
  }
  const isConfirmation = first.type === 'get' && first.key === region.startKey;
  if (!isConfirmation) flow.cost.noteRequest(type, operations, spanOf);
}

/** The client parts a raw batch by region, and promises nothing across regions. So its keys do not belong together. */
function spanOf(_operations: readonly Operation[], drawn: Operation): KeySpan | undefined {
  const key = drawn.type === 'snap' ? drawn.startKey : drawn.key;
  if (key === undefined) return undefined;
  const bound = withoutVersion(key.subarray(0, sampledKeyBytes));
  return [bound, bound];
}
