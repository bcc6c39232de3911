// @ts-check

/** The command cannot do what it was asked. The message says why, and what helps. */
export class Refusal extends Error {}
