/** The texts of EMFILE and ENFILE, and musl's for the first. LevelDB and gRPC pass on no code of the system. */
const shortageText = /too many open files|no file descriptors available/i;

/** Whether an error, or a status of gRPC, says that a process had no free file descriptor. No file is damaged, so a later call may succeed. */
export function lacksDescriptors(error: unknown): boolean {
  const { details, message } = (error ?? {}) as { readonly details?: unknown; readonly message?: unknown };
  return shortageText.test(String(details ?? message));
}
