import { DamageError, type Engine } from '@flotilla/engine';
import { meaningOf, reasonOf } from '@flotilla/program';
import { hasCode, lacksDescriptors } from '@flotilla/runtime';
import type { SchedulerMember } from '@flotilla/scheduler';
import { StartError, toStartError } from './start-error.ts';

/** The codes with which the engine and the member report damage. */
const damageCodes = {
  engineCorrupted: 'damage',
  engineNotFound: 'damage',
  corruptedRecord: 'damage',
  schedulerDataCorrupted: 'damage',
} as const;

/** Damage to the member's database. The message names the file, and has no advice yet. */
export class MemberDamage extends StartError {
  constructor(message: string, options?: ErrorOptions) {
    super('damagedData', message, options);
  }

  /** What went wrong while `doing` something, if it is damage. */
  static of(doing: string, cause: unknown): MemberDamage | undefined {
    if (cause instanceof StartError || meaningOf(cause, damageCodes) !== 'damage') return undefined;
    return new MemberDamage(`${doing}: ${reasonOf(cause)}`, { cause });
  }

  /** The error with which a scheduler ends that does not heal. `obstacle` says why, as a clause. */
  refusal(obstacle: string): StartError {
    return new StartError(
      'damagedData',
      `${this.message}. The scheduler cannot heal by itself, because ${obstacle}; its data are left as they are. If a majority of other ` +
        'members runs, start with an empty --data-dir and --join; otherwise restore this directory from a copy',
      { cause: this },
    );
  }
}

/** Whether a member's failure ends its run although nothing is damaged. */
export function hasStopped(failure: unknown): boolean {
  return hasCode(failure, 'filesLost') || lacksDescriptors(failure);
}

/** Resolves when the scrub or the member itself finds damage, or the member has stopped. */
export function whenEnded(member: SchedulerMember, { integrity, path }: Engine): Promise<StartError> {
  return new Promise((resolve) => {
    const hear = (cause: unknown): void => {
      const damage = MemberDamage.of('the scheduler has stopped', cause);
      if (damage !== undefined) resolve(damage);
      else if (hasStopped(cause)) resolve(toStartError('the scheduler has stopped', cause));
    };
    void member.failed.then(hear);
    integrity?.onDamage((damage) => hear(new DamageError([damage], path)));
    if (integrity !== undefined && integrity.damage.length > 0) hear(new DamageError(integrity.damage, path));
  });
}
