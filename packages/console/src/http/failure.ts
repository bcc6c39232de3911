import { isSchedulerError } from '@flotilla/scheduler-client';
import { ZodError } from 'zod';

/** How a failed request is answered. */
export interface RequestFailure {
  readonly statusCode: number;
  readonly message: string;
}

/** The HTTP status for error codes that blame the request, and not the cluster. */
const statusOfCode: Readonly<Record<string, number>> = {
  invalidArgument: 400,
  validation: 400,
  regionNotFound: 404,
  impossible: 409,
  conflict: 409,
  duplicate: 409,
  misfit: 422,
  deadlineExceeded: 504,
  timeout: 504,
};

/** The codes by which the clients say that a write could not be made in time, and has certainly taken no effect. */
const codesOfNoEffect: ReadonlySet<unknown> = new Set([
  'lockTimeout',
  'deadlock',
  'unavailable',
  'deadlineExceeded',
  'regionError',
  'timeout',
  'connection',
]);

/** Whether the error of a single write says that it has taken no effect, although the request was in order. */
export function hadNoEffect(error: unknown): boolean {
  return Error.isError(error) && 'code' in error && codesOfNoEffect.has(error.code);
}

/** Converts an error into a status and a message that the sender can act on. */
export function failureOf(error: unknown): RequestFailure {
  if (error instanceof ZodError) {
    const message = error.issues.map((issue) => `${issue.path.join('.') || 'body'}: ${issue.message}`).join('; ');
    return { statusCode: 400, message };
  }
  if (!Error.isError(error)) return { statusCode: 500, message: String(error) };
  const { code, statusCode } = error as Error & { readonly code?: unknown; readonly statusCode?: unknown };
  // Errors of the HTTP server itself, such as a body that is no JSON.
  if (typeof statusCode === 'number') return { statusCode, message: error.message };
  return { statusCode: statusOfCode[String(code)] ?? 503, message: reasonOf(error) };
}

/** The message of an error, worded for a reader who does not know the internal calls. */
export function reasonOf(error: unknown): string {
  if (isSchedulerError(error, 'unavailable')) return 'the scheduler does not answer';
  return Error.isError(error) ? error.message : String(error);
}
