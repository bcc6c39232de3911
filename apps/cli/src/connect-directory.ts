import type { Coordinator } from '@flotilla/coordination';
import type { ClusterConnection } from './cluster-connection.ts';
import { connectionOver } from './connection-over.ts';
import { type DirectoryContext, openDirectory } from './open-directory.ts';

/** Connects to the directory of `--data-dir`. @throws {CommandError} */
export async function connectDirectory(context: DirectoryContext): Promise<ClusterConnection> {
  const { close, reach } = await openDirectory(context);
  return connectionOver(reach, { timeoutMs: context.options.timeoutMs, close });
}

/** Opens the coordination of the directory of `--data-dir`. Closing the coordinator closes the directory too. @throws {CommandError} */
export async function coordinateDirectory(context: DirectoryContext): Promise<Coordinator> {
  const { coordinatorOver } = await import('./coordination/create-coordinator.ts');
  const directory = await openDirectory(context);
  const coordinator = coordinatorOver({ ...directory.reach, timeoutMs: context.options.timeoutMs });
  const closeCoordinator = coordinator.close.bind(coordinator);
  coordinator.close = (...args) => closeCoordinator(...args).finally(directory.close);
  return coordinator;
}
