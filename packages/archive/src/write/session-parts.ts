import type { Runtime } from '@flotilla/runtime';
import type { ArchiveFiles } from '../archive-files.ts';
import type { ArchiveLimits } from '../archive-limits.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';
import type { Ledger } from './ledger.ts';
import type { Progress } from './progress.ts';

/** What the tasks of one session of a writer share. */
export interface SessionParts {
  /** Makes each call once. The tasks repeat what has failed. */
  readonly files: ArchiveFiles;
  /** Outlasts an outage of minutes, for work that is costly to begin again. */
  readonly patientFiles: ArchiveFiles;
  readonly ledger: Ledger;
  /** Absent if the archive keeps its stored value. The log has the value that is in force. */
  readonly givenKeepMs: number | undefined;
  readonly intervalMs: number;
  /** When the writer looks for knocks, as its files tell. */
  readonly answersKnocks: ChangeFileHeader['answersKnocks'];
  /** Whether a caller is waiting for the writer's start. */
  readonly isStarting: () => boolean;
  /** Whether the database has not served a call yet. */
  readonly isUnused: () => boolean;
  /** Tells the operator something. */
  readonly note: (text: string) => void;
  readonly limits: ArchiveLimits;
  readonly progress: Progress;
  readonly runtime: Runtime;
  /** Aborts at the end of the session. */
  readonly signal: AbortSignal;
}
