/** Records the reasons for a decision, for `explain`. The text is built only when an explanation was requested. */
export type Notes = (text: () => string) => void;

/** Discards notes. */
export const unread: Notes = () => {};

/** Notes that are kept. */
export function keptNotes(): { readonly add: Notes; readonly lines: string[] } {
  const lines: string[] = [];
  return { lines, add: (text) => void lines.push(text()) };
}
