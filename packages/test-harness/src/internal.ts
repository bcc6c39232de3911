export { CrashEvidence } from './processes/crash-evidence.ts';
