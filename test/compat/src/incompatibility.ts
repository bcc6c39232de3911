/** Something that a program or script could do with a release, and can do no longer. */
export interface Incompatibility {
  /** What has changed, such as `Engine.write(batch)` or `flotilla scan --limit`. */
  readonly place: string;
  /** How it has changed, as the rest of a sentence that begins with the place. */
  readonly change: string;
  /** How a program reaches the place, beginning with the entry that it imports. */
  readonly route?: string;
}

/** The incompatibility as a sentence, without its route. */
export function sentenceOf({ place, change }: Incompatibility): string {
  return `${place} ${change}`;
}

/** Incompatibilities that are accepted for one reason. */
export interface Exception {
  /** The sentences of the incompatibilities, or patterns of them. */
  readonly findings: readonly (string | RegExp)[];
  readonly reason: string;
}

/** One line for each incompatibility that no exception covers, and for each exception that covers nothing any longer. */
export function complaintsAbout(found: readonly Incompatibility[], exceptions: readonly Exception[] = []): string[] {
  const accepted = exceptions.flatMap(({ findings }) => findings);
  const covers = (finding: string | RegExp, one: Incompatibility) =>
    typeof finding === 'string' ? finding === sentenceOf(one) : finding.test(sentenceOf(one));
  return [
    ...found
      .filter((one) => !accepted.some((finding) => covers(finding, one)))
      .map((one) => (one.route === undefined ? sentenceOf(one) : `${sentenceOf(one)} (reached by ${one.route})`)),
    ...accepted
      .filter((finding) => !found.some((one) => covers(finding, one)))
      .map((finding) => `the exception "${finding}" is no longer needed`),
  ];
}
