import { useEffect, useState } from 'preact/hooks';
import { get } from './request.ts';

/** Reads a path, anew when the query or `round` changes; `undefined` until the answer is there. A late answer to an earlier query is dropped. */
export function useAnswer<Answer>(
  path: string,
  query: Readonly<Record<string, string | undefined>>,
  round = 0,
): Answer | Error | undefined {
  const asked = JSON.stringify([path, query]);
  const [last, setLast] = useState<{ readonly asked: string; readonly answer: Answer | Error } | undefined>(undefined);
  useEffect(() => {
    let isCurrent = true;
    const take = (answer: Answer | Error): void => {
      if (isCurrent) setLast({ asked, answer });
    };
    get<Answer>(path, query).then(take, take);
    return () => {
      isCurrent = false;
    };
  }, [asked, round]);
  return last?.asked === asked ? last.answer : undefined;
}
