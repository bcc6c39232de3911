import { useLayoutEffect, useRef } from 'preact/hooks';

/** The ways out of an editor that has a draft. */
export interface DraftGuard {
  /** Whether the editor may close. If a draft would be lost, the user is asked. */
  readonly mayLeave: () => boolean;
  /** Says that nothing is left to lose. */
  readonly release: () => void;
}

/** Asks before a link, Back or a reload discards a draft. Another filter or page of the same place keeps the editor, and needs no question. */
export function useDraftGuard(hasDraft: boolean): DraftGuard {
  const now = useRef({ hasDraft, isReleased: false }).current;
  now.hasDraft = hasDraft;
  const isAtRisk = (): boolean => now.hasDraft && !now.isReleased;
  const mayLeave = (): boolean => {
    if (isAtRisk() && !confirm('Discard your draft? It has not been saved.')) return false;
    now.isReleased = true;
    return true;
  };
  useLayoutEffect(() => {
    const listening = new AbortController();
    const onNavigate = (event: NavigateEvent): void => {
      const { sameDocument, url } = event.destination;
      const isLeaving = sameDocument && placeOf(url) !== placeOf(location.href);
      if (isLeaving && event.cancelable && isAtRisk() && !mayLeave()) event.preventDefault();
    };
    globalThis.navigation?.addEventListener('navigate', onNavigate, { signal: listening.signal });
    addEventListener('beforeunload', (event) => isAtRisk() && event.preventDefault(), { signal: listening.signal });
    return () => listening.abort();
  }, []);
  return {
    mayLeave,
    release: () => {
      now.isReleased = true;
    },
  };
}

function placeOf(url: string): string | undefined {
  return new URL(url).hash.split('?')[0];
}
