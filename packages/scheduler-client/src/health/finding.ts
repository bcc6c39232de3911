/** What a finding is about. Scripts and alert rules select by it, so a kind keeps its name. */
export type FindingKind =
  | 'regionsWithoutMajority'
  | 'schedulerSilent'
  | 'storeSilent'
  | 'storeLeaving'
  | 'bareMajority'
  | 'noLossTolerated'
  | 'tooFewReplicas'
  | 'replicasCatchingUp'
  | 'replicasDiffer'
  | 'damage'
  | 'healed'
  | 'diskNearlyFull'
  | 'diskSick'
  | 'cpuStarved'
  | 'linkDown'
  | 'overloaded'
  | 'lockWait'
  | 'hotSpot'
  | 'restoreUnfinished'
  | 'noArchive'
  | 'firstFullBackup'
  | 'archiveBehind'
  | 'archiveFailing'
  | 'archiveTaken'
  | 'archiveKeepsOldFiles';

/** One thing that is wrong or worth knowing. */
export interface Finding {
  readonly kind: FindingKind;
  /** `trouble`: clients suffer or data are in danger; `warning`: they may soon; `note`: worth knowing. */
  readonly severity: 'trouble' | 'warning' | 'note';
  /** A sentence without its full stop. */
  readonly what: string;
  /** Advice for the operator; empty when there is nothing to do. */
  readonly todo: string;
  /** The command that follows the advice, if there is one. */
  readonly command?: string;
}

/** Whether a finding keeps a cluster from being well. */
export function isProblem({ severity }: Finding): boolean {
  return severity !== 'note';
}

/** A finding in one line. It may quote a file's name or a server's answer, so control characters are replaced. */
export function findingText({ command, todo, what }: Finding): string {
  return [`${what}.`, todo, command ?? '']
    .filter((part) => part !== '')
    .join(' ')
    .replace(/\p{Cc}/gu, '?');
}

/** A count with its noun: `1 region`, `2,000 regions`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}
