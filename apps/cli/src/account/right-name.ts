import type { KeyArguments } from './granted-keys.ts';

/** The names of rights on the command line. */
export const rights = ['read', 'write', 'monitor', 'admin'] as const;
/** Where the keys lie that may be read or written. */
export const areas = ['raw', 'transactions', 'coordination', 'collection'] as const;

/** The options of `role grant` and `role revoke`. */
export interface RightArguments extends KeyArguments {
  readonly role: string;
  readonly right: (typeof rights)[number];
  readonly area?: (typeof areas)[number] | undefined;
  /** The name that follows the area `collection`. */
  readonly collection?: string | undefined;
}
