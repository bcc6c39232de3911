/** Tells what is not as of the moment that a restore names. */
export function warnOfRestoreNote(note: string): void {
  process.emitWarning(`In the restored database, ${note}`, { type: 'FlotillaWarning', code: 'FLOTILLA_RESTORE_NOTE' });
}

/** Tells why a restore makes no progress. */
export function warnOfRestoreWait(text: string): void {
  const sentence = text.charAt(0).toUpperCase() + text.slice(1);
  process.emitWarning(sentence, { type: 'FlotillaWarning', code: 'FLOTILLA_RESTORE_WAITING' });
}
