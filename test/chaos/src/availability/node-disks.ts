import { join } from 'node:path';
import { runCommand } from '../world/command.ts';
import { compileNative } from '../world/native-code.ts';
import { SyncFaults } from '../world/sync-faults.ts';

/** The disks of a site's nodes, whose syncs can be delayed. One subject after the other uses them. */
export interface NodeDisks {
  readonly syncs: readonly SyncFaults[];
  /** The command that runs a program to which no library can be preloaded, such as etcd. */
  readonly launcher: string;
}

/** @throws {SystemCommandError} where there is no gcc, or the kernel does not let one process delay the system calls of another. */
export function createNodeDisks(directory: string, nodes: number): NodeDisks {
  const library = compileNative('sync-faults', 'library', directory);
  const launcher = compileNative('hold-syncs', 'program', directory);
  runCommand(launcher);
  const syncs = Array.from(
    { length: nodes },
    (_, node) => new SyncFaults(library, join(directory, `syncs-${node + 1}`)),
  );
  return { syncs, launcher };
}
