export { BackupError, type BackupFile, openBackup } from '@flotilla/archive';
export { BackupWriter } from '@flotilla/client';
export { CommandError } from './command-context.ts';
export { beginSuccessor, leapRevisions, type SuccessorOptions } from './recover/successor.ts';
