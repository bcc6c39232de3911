// The names of an archive's files; README.md of this package describes the format. Names sort as their numbers do.

/** The folders of an archive. */
export const folders = { changes: 'changes/', manifests: 'full/', parts: 'parts/', signals: 'signals/' } as const;

const sequenceDigits = 12;
const changeFileName = /^changes\/(\d{8})\/(\d{4})$/;
const manifestFileName = /^full\/(\d{12}-[0-9a-f]{16})$/;
const partFileName = /^parts\/(\d{12}-[0-9a-f]{16})\/\d{8}$/;

/** The name of the file of changes with a number. A folder has ten thousand of them. */
export function changeFileOf(sequence: number): string {
  const digits = String(sequence).padStart(sequenceDigits, '0');
  return `${folders.changes}${digits.slice(0, 8)}/${digits.slice(8)}`;
}

/** The number of a file of changes; `undefined` for any other name. */
export function sequenceOf(name: string): number | undefined {
  const [, high, low] = changeFileName.exec(name) ?? [];
  return high === undefined ? undefined : Number(`${high}${low}`);
}

/** The name of a full backup: the number of the first file of changes that it needs, and an id. */
export function fullBackupName(baseSequence: number, id: string): string {
  return `${String(baseSequence).padStart(sequenceDigits, '0')}-${id}`;
}

/** The first file of changes that a full backup needs. */
export function baseSequenceOf(fullBackup: string): number {
  return Number(fullBackup.slice(0, sequenceDigits));
}

/** The name of a full backup's manifest. */
export function manifestFileOf(fullBackup: string): string {
  return `${folders.manifests}${fullBackup}`;
}

/** The prefix of the names of a full backup's parts. */
export function partsFolderOf(fullBackup: string): string {
  return `${folders.parts}${fullBackup}/`;
}

/** The name of a full backup's part, counted from 0. */
export function partFileOf(fullBackup: string, part: number): string {
  return `${partsFolderOf(fullBackup)}${String(part).padStart(8, '0')}`;
}

/** The full backup that a manifest or a part belongs to; `undefined` for any other name. */
export function fullBackupOf(name: string): string | undefined {
  return (manifestFileName.exec(name) ?? partFileName.exec(name))?.[1];
}

/** The name of the file that asks the writer of a file of changes for a sign of life. Without a number, what all those names begin with. */
export function knockFileOf(sequence?: number): string {
  return `${folders.signals}knock-${sequence === undefined ? '' : String(sequence).padStart(sequenceDigits, '0')}`;
}
