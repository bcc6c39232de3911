/** The base of the errors that Flotilla's calls fail with. An argument of the wrong type may be a plain `TypeError` instead. */
export abstract class FlotillaError extends Error {
  /** Names the kind of failure, and stays the same from version to version. */
  abstract readonly code: string;
}
