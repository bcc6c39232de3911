import { hasCode, lacksDescriptors } from '@flotilla/runtime';
import { NodeError, toNodeError } from '../node-error.ts';

/** The two parts of a node's data that are renewed apart from each other: its store, and its member of the scheduler. */
export type NodePart = 'store' | 'member';

/** Damage that ends a start or a run. The message names the file and the affected keys, and has no advice yet. */
export class FoundDamage extends NodeError {
  readonly part: NodePart;
  /** A raft log that has lost its end looks whole. Only a leader notices, which knows of entries that the replica had acknowledged. */
  readonly hasLostEntries: boolean;

  constructor(part: NodePart, message: string, options?: ErrorOptions) {
    super('damagedData', message, options);
    this.part = part;
    this.hasLostEntries = causesOf(options?.cause).some((cause) => hasCode(cause, 'entriesLost'));
  }
}

/** The error with which a node ends that cannot heal. `obstacle` says why, as a clause. */
export function refusalOf(damage: FoundDamage, obstacle: string, dataDir: string): NodeError {
  if (damage.hasLostEntries) return outdatedRefusalOf(damage, obstacle, undefined);
  const check = `flotilla check --data-dir ${dataDir}`;
  return new NodeError(
    'damagedData',
    `${damage.message}. The node cannot heal by itself, because ${obstacle}; its data are left as they are. Restore a backup, or save ` +
      `what is whole with "${check} --export FILE", or give up what is damaged with "${check} --accept-loss"`,
    { cause: damage },
  );
}

/** The error with which a node ends that leaves the renewal to a person. `obstacle` says why, as a clause. */
export function manualRefusalOf(
  damage: FoundDamage,
  obstacle: string,
  { dataDir, storeId }: { readonly dataDir: string; readonly storeId: number | undefined },
): NodeError {
  if (damage.hasLostEntries) return outdatedRefusalOf(damage, obstacle, storeId);
  const removal = storeId === undefined ? '' : `, and take the lost store out: flotilla store remove ${storeId}`;
  const { message } = refusalOf(damage, obstacle, dataDir);
  return new NodeError(
    'damagedData',
    `${message}. If other nodes have all the data, move the directory away and start with an empty one and --join${removal}`,
    { cause: damage },
  );
}

/** Whether an error says that files were deleted, moved or replaced under a running node. A new start might found an empty cluster in their place. */
export function hasLostFiles(error: unknown): boolean {
  return causesOf(error).some((cause) => hasCode(cause, 'filesLost'));
}

/** Whether a failure of the scheduler's member ends the node's run although nothing is damaged. */
export function stopsNode(failure: unknown): boolean {
  return hasLostFiles(failure) || lacksDescriptors(failure);
}

/** An error and its causes, from the outermost on. */
export function causesOf(error: unknown): Error[] {
  return Error.isError(error) ? [error, ...causesOf(error.cause)] : [];
}

/** The files of a store that has lost entries are whole, so `flotilla check` cannot help: the directory is out of date. */
function outdatedRefusalOf(damage: FoundDamage, obstacle: string, storeId: number | undefined): NodeError {
  return toNodeError(`the node cannot heal by itself, because ${obstacle}`, damage.cause, { storeId });
}
