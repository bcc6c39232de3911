import { FlotillaError } from '@flotilla/runtime';

/** A stored key or value was asked for as text, and is none. */
export class NotTextError extends FlotillaError {
  readonly code = 'notText';

  constructor(what: string) {
    super(`${what} is not UTF-8; the calls of \`bytes\` give it as it is stored`);
    this.name = 'NotTextError';
  }
}
