import { DamageError } from '@flotilla/engine';
import { reasonOf } from '@flotilla/program';
import { NodeError, type NodeErrorContext, toNodeError } from '../node-error.ts';
import { FoundDamage, type NodePart } from './found-damage.ts';

/**
 * Names what went wrong while `doing` something with one part of the node's data: a `FoundDamage` if that part is damaged, and otherwise
 * what `toNodeError` makes of it.
 */
export function toPartError(part: NodePart, doing: string, cause: unknown, context?: NodeErrorContext): NodeError {
  if (cause instanceof NodeError) return cause;
  const error = toNodeError(doing, cause, context);
  const isDamage = error.code === 'damagedData' || causesOf(cause).some(showsDamage);
  return isDamage ? new FoundDamage(part, `${doing}: ${reasonOf(cause)}`, { cause }) : error;
}

/** A raft log that has lost its end looks whole. Only a leader notices, which knows of entries that the replica had acknowledged. */
function showsDamage(error: Error): boolean {
  return error instanceof DamageError || (error as { readonly code?: unknown }).code === 'entriesLost';
}

function causesOf(error: unknown): Error[] {
  return error instanceof Error ? [error, ...causesOf(error.cause)] : [];
}
