/** The value of an option that is a whole number; `undefined` where the option is not given. @throws for any other text. */
export function wholeNumber(flag: string, text: string | undefined, least: number): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text) && Number(text) >= least) return Number(text);
  throw new Error(`${flag} must be a whole number, ${least} or more`);
}
