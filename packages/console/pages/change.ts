import { useMutation } from '@tanstack/preact-query';
import { useEffect, useRef } from 'preact/hooks';
import { announce } from './outcome.tsx';
import { outdatedMs, queryClient, readAgain } from './read.ts';
import { RequestError } from './request.ts';
import { sentence } from './sentence.ts';

/** What a change does, and what is said about it. */
export interface ChangeOptions<Input, Answer> {
  /** Sends the change with `post`. Any error that it throws itself counts as a refusal. */
  readonly send: (input: Input) => Promise<Answer>;
  /** The sentence that reports a success. */
  readonly done: (answer: Answer, input: Input) => string;
  /** Runs after a success, unless the user has left: closes the dialog or the editor. */
  readonly onDone?: ((answer: Answer, input: Input) => void) | undefined;
}

/** A change that a control can start. */
export interface Change<Input = void> {
  /** Does nothing while the change is under way. */
  readonly start: (input: Input) => void;
  readonly isUnderWay: boolean;
  /** Why the last attempt has failed. Unless the error `isUnchanged`, the change may have happened all the same. */
  readonly error: RequestError | undefined;
  /** Forgets the error. */
  readonly reset: () => void;
}

/** What is said while a change is under way. */
export const underWayText = 'The change is under way, and can no longer be cancelled …';

/** Sends a change once, reads all views again, and reports the outcome. A change is never repeated by itself. */
export function useChange<Input = void, Answer = unknown>(options: ChangeOptions<Input, Answer>): Change<Input> {
  // Two clicks can come before the next rendering.
  const now = useRef({ isUnderWay: false, isShown: true }).current;
  const mutation = useMutation<Answer, RequestError, () => Promise<Answer>>({ mutationFn: perform }, queryClient);
  const reset = (): void => {
    if (!now.isUnderWay) mutation.reset();
  };
  useEffect(() => {
    // An error goes when any other change begins.
    const unsubscribe = queryClient.getMutationCache().subscribe(({ type }) => type === 'added' && reset());
    return () => {
      unsubscribe();
      now.isShown = false;
      if (now.isUnderWay) announce({ tone: 'busy', text: underWayText });
    };
  }, []);
  const run = async (input: Input): Promise<void> => {
    now.isUnderWay = true;
    announce();
    try {
      const answer = await mutation.mutateAsync(() => options.send(input));
      now.isUnderWay = false;
      if (now.isShown) options.onDone?.(answer, input);
      announce({ tone: 'good', text: options.done(answer, input) });
    } catch (error) {
      now.isUnderWay = false;
      if (!(error instanceof RequestError)) throw error;
      if (!now.isShown) announce({ tone: 'trouble', text: failureText(error) });
    }
  };
  return {
    start: (input) => void (now.isUnderWay || run(input)),
    isUnderWay: mutation.isPending,
    error: mutation.error ?? undefined,
    reset,
  };
}

/** Says why a change has failed, and whether it may have happened. */
export function failureText({ isUnchanged, message }: RequestError): string {
  if (isUnchanged) return `Nothing was changed. ${message}`;
  return `The outcome is unknown: the change may have been made, or may still be. ${message} Look before you try again.`;
}

async function perform<Answer>(send: () => Promise<Answer>): Promise<Answer> {
  try {
    return await send();
  } catch (error) {
    throw error instanceof RequestError ? error : new RequestError(sentence((error as Error).message), 400);
  } finally {
    // The outcome appears together with its effect, or else above views that say that they are stale.
    await Promise.race([readAgain(), new Promise((resolve) => setTimeout(resolve, outdatedMs))]);
  }
}
