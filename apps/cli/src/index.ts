export { type BackupFile, openBackup } from './backup/backup-file.ts';
