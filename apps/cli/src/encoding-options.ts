import type { Command } from 'commander';

/** Adds `--hex` and `--base64` to a command. */
export function withEncoding(command: Command): Command {
  return command
    .option('--hex', 'keys and values are written in hexadecimal')
    .option('--base64', 'keys and values are written in base64');
}
