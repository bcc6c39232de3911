/** The values of some options as numbers. Throws for one that is no whole number above 0, and names the option. */
export function wholeNumbers<Name extends string>(values: Record<Name, string | number>): Record<Name, number> {
  const entries = Object.entries(values).map(([name, given]) => {
    const number = Number(given);
    if (Number.isInteger(number) && number > 0) return [name, number];
    throw new Error(`--${name} needs a whole number above 0`);
  });
  return Object.fromEntries(entries);
}
