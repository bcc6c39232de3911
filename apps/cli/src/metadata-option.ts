import { InvalidArgumentError, Option } from 'commander';

/** Makes the option `--metadata KEY=VALUE`, which may be repeated. */
export function metadataOption(description: string): Option {
  return new Option('--metadata <key=value>', description).default({}).argParser((text, pairs: object) => {
    const at = text.indexOf('=');
    if (at < 1) throw new InvalidArgumentError('Expected key=value.');
    return { ...pairs, [text.slice(0, at)]: text.slice(at + 1) };
  });
}
