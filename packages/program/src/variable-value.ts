import { existsSync } from 'node:fs';

/**
 * An environment variable's value without the carriage return that a shell keeps from a file that was saved on Windows. A path that exists
 * with that character stays as it is, because earlier versions made their data directory under such a name.
 */
export function variableValue(text: string): string {
  return text.endsWith('\r') && !existsSync(text) ? text.slice(0, -1) : text;
}
