import { DamageError, type Engine } from '@flotilla/engine';
import { meaningOf, reasonOf } from '@flotilla/program';
import type { SchedulerMember } from '@flotilla/scheduler';
import { StartError } from './start-error.ts';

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

/** Resolves when the scrub, or the member itself, finds damage. */
export function whenDamaged(member: SchedulerMember, { integrity, path }: Engine): Promise<MemberDamage> {
  return new Promise((resolve) => {
    const hear = (cause: unknown): void => {
      const damage = MemberDamage.of('the scheduler has stopped', cause);
      if (damage !== undefined) resolve(damage);
    };
    member.cores.subscribe({ error: hear });
    integrity?.onDamage((damage) => hear(new DamageError([damage], path)));
    if (integrity !== undefined && integrity.damage.length > 0) hear(new DamageError(integrity.damage, path));
  });
}
