import { catalogLimits } from '@flotilla/txn-format';
import { invalid } from './call-options.ts';

/** Names the limit for a path that is too long, before it is refused as no path. @throws {TransactionError} with code `invalidArgument`. */
export function checkPathLength(option: string, path: unknown): void {
  if (typeof path === 'string' && path.length > catalogLimits.pathLength)
    throw invalid(`${option}: a path has ${path.length} characters, the limit is ${catalogLimits.pathLength}`);
}
