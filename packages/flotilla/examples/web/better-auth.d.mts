import type { BetterAuthOptions } from 'better-auth';
import type { DBAdapter } from 'better-auth/adapters';
import type { Database } from 'flotilla';

/** Creates the indexes that are missing. Call it at every start, with the options that `betterAuth` gets. */
export function createAuthIndexes(db: Database, options: BetterAuthOptions): Promise<void>;

/** The option `database` of `betterAuth`. */
export function flotillaAdapter(db: Database): (options: BetterAuthOptions) => DBAdapter;
