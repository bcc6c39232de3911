/** Something that a script could do with a release, and can do no longer. */
export interface Incompatibility {
  /** What has changed, such as `flotilla scan --limit`. */
  readonly place: string;
  /** How it has changed, as the rest of a sentence that begins with the place. */
  readonly change: string;
}

/** The incompatibility as a sentence. */
export function sentenceOf({ place, change }: Incompatibility): string {
  return `${place} ${change}`;
}
