import { DamageError } from '@flotilla/engine';
import { reasonOf } from '@flotilla/program';
import { NodeError, type NodeErrorContext, toNodeError } from '../node-error.ts';
import { causesOf, FoundDamage, hasLostFiles, type NodePart } from './found-damage.ts';

/**
 * Names what went wrong while `doing` something with one part of the node's data: a `FoundDamage` if that part is damaged, and otherwise
 * what `toNodeError` makes of it.
 */
export function toPartError(part: NodePart, doing: string, cause: unknown, context?: NodeErrorContext): NodeError {
  if (cause instanceof NodeError) return cause;
  const error = toNodeError(doing, cause, context);
  if (hasLostFiles(cause)) return error;
  const damage = new FoundDamage(part, `${doing}: ${reasonOf(cause)}`, { cause });
  const isReported = error.code === 'damagedData' || causesOf(cause).some((one) => one instanceof DamageError);
  return isReported || damage.hasLostEntries ? damage : error;
}
