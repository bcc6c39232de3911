import { shown } from '@flotilla/collection';
import type { JobError } from './queue-calls.ts';
import { limits } from './queue-limits.ts';

/** A program may have loaded the class twice, so `instanceof` would not do. */
const permanent = Symbol.for('flotilla.PermanentError');

/** A handler throws this to fail its job at once, whatever attempts are left. */
export class PermanentError extends Error {
  constructor(message?: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.name = 'PermanentError';
    Object.defineProperty(this, permanent, { value: true });
  }
}

/** Whether a handler has thrown a `PermanentError`. */
export function isPermanent(thrown: unknown): boolean {
  return fieldOf(thrown, permanent) === true;
}

/** What is kept of anything that a handler throws. */
export function jobErrorOf(thrown: unknown, causesLeft = limits.maxCauses): JobError {
  const message = fieldOf(thrown, 'message') ?? thrown;
  const code = fieldOf(thrown, 'code');
  // Node reports a refused connection by an `AggregateError` without a message, so the first of its errors stands for the cause.
  const cause = causesLeft > 0 ? (fieldOf(thrown, 'cause') ?? fieldOf(fieldOf(thrown, 'errors'), '0')) : undefined;
  return {
    name: cutText(fieldOf(thrown, 'name'), limits.maxErrorLength) ?? 'Error',
    message: cutText(message, limits.maxErrorLength) ?? described(thrown),
    code: Number.isFinite(code) ? (code as number) : cutText(code, limits.maxErrorLength),
    stack: cutText(fieldOf(thrown, 'stack'), limits.maxStackLength),
    cause: cause === undefined || cause === thrown ? undefined : jobErrorOf(cause, causesLeft - 1),
  };
}

function cutText(text: unknown, length: number): string | undefined {
  return typeof text === 'string' ? text.slice(0, length) : undefined;
}

/** A getter that throws must not keep a job from ending. */
function fieldOf(thrown: unknown, field: string | symbol): unknown {
  try {
    return (thrown as Record<string | symbol, unknown> | null | undefined)?.[field];
  } catch {
    return undefined;
  }
}

function described(thrown: unknown): string {
  try {
    return shown(thrown).slice(0, limits.maxErrorLength);
  } catch {
    return 'the error cannot be read';
  }
}
