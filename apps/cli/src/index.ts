export type { BackupFile } from '@flotilla/archive';
export { BackupWriter } from '@flotilla/client';
export { openBackup } from './backup/open-backup.ts';
export { CommandError } from './command-context.ts';
export { beginSuccessor, leapRevisions, type SuccessorOptions } from './recover/successor.ts';
