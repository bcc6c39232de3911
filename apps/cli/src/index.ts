export { BackupWriter } from '@flotilla/client';
export { type BackupFile, openBackup } from './backup/backup-file.ts';
export { CommandError } from './command-context.ts';
export { beginSuccessor, leapRevisions, type SuccessorOptions } from './recover/successor.ts';
