import { optionCheck } from '@flotilla/runtime';
import type { Database } from './database.ts';
import { type NodeOptions, openNode } from './open-node.ts';

/** How a database is opened. */
export interface OpenOptions extends NodeOptions {
  /** The default timeout of calls. Defaults to 10,000 ms. */
  readonly timeoutMs?: number | undefined;
}

const needingListen = { advertise: true, join: true, certs: true, insecure: true, http: true } as const;
const checkOptions = optionCheck<OpenOptions>('open', { timeoutMs: true, listen: true, ...needingListen });

/**
 * Opens a database inside this process, without a socket: the same engine as a cluster's, alone. Its directory is made if need be, and is
 * this process's alone until the database is closed. Without one it lives in memory.
 *
 * With `listen` it runs a whole storage node on the directory, which other nodes can join. The calls of the database then go to the
 * whole cluster, and reach this node's store without a socket.
 *
 * @throws {EngineError} when the directory is in use or cannot be written to; with the code `engineCorrupted` when it is so damaged that
 * nothing can be served.
 * @throws {NodeError} or {StorageNodeConfigError} of `flotilla/storage-node` instead, with `listen`.
 * @throws {TypeError} for an option of a node without `listen`, and for `listen` without a directory.
 */
export async function open(directory?: string, options: OpenOptions = {}): Promise<Database> {
  if (directory !== undefined && typeof directory !== 'string') {
    throw new TypeError(`the directory must be a string, as in open('./data'); got ${typeof directory}`);
  }
  checkOptions(options);
  const { timeoutMs = 10_000 } = options;
  if (options.listen === undefined) {
    refuseNodeOptions(options);
    // A program that only connects does not load the engine.
    const { openAlone } = await import('./open-alone.ts');
    return openAlone(directory, timeoutMs);
  }
  if (directory === undefined) {
    throw new TypeError("listen needs a directory, as in open('./data', { listen }): a node cannot live in memory");
  }
  return openNode(directory, options, timeoutMs);
}

function refuseNodeOptions(options: NodeOptions): void {
  // An array in the place of the options has a method `join`, and was warned of already.
  if (Array.isArray(options)) return;
  for (const name of Object.keys(needingListen) as (keyof typeof needingListen)[]) {
    if (options[name] === undefined || options[name] === false) continue;
    throw new TypeError(`${name} needs listen, the address of this node, as in { listen: '127.0.0.1:7410' }`);
  }
}
