import { readCheckedFile, writeCheckedFile } from '@flotilla/runtime';
import type { MachineNotes } from './region-machine.ts';

/** A machine's notes as a file with a checksum. */
export function notesFile(path: string): MachineNotes {
  return {
    async read() {
      const file = await readCheckedFile(path, () => undefined).catch(() => undefined);
      return file?.type === 'read' ? file.record : undefined;
    },
    write: (notes) => writeCheckedFile(path, notes).catch(() => {}),
  };
}
