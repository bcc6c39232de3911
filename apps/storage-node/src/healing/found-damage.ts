import { NodeError } from '../node-error.ts';

/** The two parts of a node's data that are renewed apart from each other: its store, and its member of the scheduler. */
export type NodePart = 'store' | 'member';

/** Damage that ends a start or a run. The message names the file and the affected keys, and has no advice yet. */
export class FoundDamage extends NodeError {
  readonly part: NodePart;

  constructor(part: NodePart, message: string, options?: ErrorOptions) {
    super('damagedData', message, options);
    this.part = part;
  }
}

/** The error with which a node ends that cannot heal. `obstacle` says why, as a clause. */
export function refusalOf(damage: FoundDamage, obstacle: string, dataDir: string): NodeError {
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
  const removal = storeId === undefined ? '' : `, and take the lost store out: flotilla store remove ${storeId}`;
  const { message } = refusalOf(damage, obstacle, dataDir);
  return new NodeError(
    'damagedData',
    `${message}. If other nodes have all the data, move the directory away and start with an empty one and --join${removal}`,
    { cause: damage },
  );
}
