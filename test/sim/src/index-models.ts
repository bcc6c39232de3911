import { type IndexOptions, path } from '@flotilla/transaction';

/** A value with fields that indexes use. */
export interface User {
  readonly email?: number;
  readonly team?: number;
  readonly aliases?: readonly string[];
  readonly isGone?: boolean;
  readonly seen?: { readonly 'example.org': string | null };
}

/** An index, and what it has to hold. */
export interface IndexModel {
  readonly name: string;
  readonly options: IndexOptions<User>;
  /** The distinct fields of a user's rows, as texts that sort in the order of the index. */
  rowsOf(user: User): readonly string[];
  /** The first field of a user's rows as a lookup names it, and as those texts begin when a space follows them. */
  lookupOf(email: number, team: number): { readonly equals: string | number; readonly rowPrefix: string };
}

const padded = (number: number | undefined) => (number === undefined ? [] : [String(number).padStart(3, '0')]);

const inUtc = (time: string | null | undefined) => (time ? new Date(time).toISOString() : '');

const email: IndexModel = {
  name: 'email',
  options: { on: 'email', unique: true },
  rowsOf: (user) => padded(user.email),
  lookupOf: (equals) => ({ equals, rowPrefix: `${padded(equals)} ` }),
};

const team: IndexModel = {
  name: 'team',
  options: { on: 'team' },
  rowsOf: (user) => padded(user.team),
  lookupOf: (_, equals) => ({ equals, rowPrefix: `${padded(equals)} ` }),
};

const alias: IndexModel = {
  name: 'alias',
  options: { on: { path: 'aliases', each: true, ignoreCase: true }, unique: true, where: { isGone: null } },
  rowsOf: ({ aliases = [], isGone }) => (isGone ? [] : [...new Set(aliases.map((one) => one.toLowerCase()))]),
  lookupOf: (email) => ({ equals: `A${email}`, rowPrefix: `a${email} ` }),
};

const work: IndexModel = {
  name: 'work',
  options: {
    on: [
      { path: 'team', nulls: true, descending: true },
      { path: 'aliases', each: true, nulls: true },
    ],
  },
  rowsOf: ({ aliases = [''], team = -1 }) => aliases.map((one) => `${5 - team} ${one}`),
  lookupOf: (_, equals) => ({ equals, rowPrefix: `${5 - equals} ` }),
};

/** Its later field has a dot in its name, and may be null, missing, or a time with an offset, which its first writer notes in the catalog. */
const seen: IndexModel = {
  name: 'seen',
  options: { on: ['team', path('seen', 'example.org')] },
  rowsOf: (user) => padded(user.team).map((first) => `${first} ${inUtc(user.seen?.['example.org'])}`),
  lookupOf: team.lookupOf,
};

/** A unique index and another, both without options. */
export const plainIndexes: readonly IndexModel[] = [email, team];

/** The indexes of a seed: a unique one and another. More would make the races of each one rare. */
export function indexModelsOf(seed: number): readonly IndexModel[] {
  return [plainIndexes, [alias, work], [alias, seed % 2 === 0 ? team : seen]][seed % 3] as readonly IndexModel[];
}

/** A user whose other fields follow from these. Another team keeps one alias but for its case, replaces one, and may delete the user softly. */
export function userOf(email: number | undefined, team: number): User {
  if (email === undefined) return { team };
  // The alias that is looked up is not the first, so that an index of first elements alone misses it.
  const aliases = [`b${email}/${team}`, `${team === 1 ? 'A' : 'a'}${email}`, `B${email}/${team}`];
  const user = {
    email,
    team,
    aliases,
    seen: { 'example.org': [null, '2026-05-01T12:00Z', '2026-05-01T09:00-05:00'][email % 3] as string | null },
  };
  return email % 4 === team ? { ...user, isGone: true } : user;
}
