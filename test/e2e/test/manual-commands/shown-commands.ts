// Finds the commands that the manual shows: in blocks of `console` and `sh`, and between backticks in its text.
import { readdirSync, readFileSync } from 'node:fs';
import { consoleSteps } from '../../src/console-example.ts';

/** A command as a page has it. */
export interface ShownCommand {
  readonly page: string;
  readonly text: string;
  /** What the page shows behind the command. */
  readonly output: string;
  readonly place: 'console' | 'sh' | 'text';
}

const root = new URL('../../../../', import.meta.url);
const docs = new URL('packages/flotilla/docs/', root);
const programs =
  /^(\w+=\S+ )*(npx|npm|node|flotilla(-[a-z]+)?|etcd(ctl|utl)?|kube(ctl|adm)|systemctl|docker|curl|openssl|ssh|go) /;

/** The text of a page of the manual, or of the repository's README. The manual's index is `./README.md`. */
export function readPage(page: string): string {
  return readFileSync(new URL(page, page === 'README.md' ? root : docs), 'utf8').replaceAll('\r\n', '\n');
}

/** The commands of all pages, each in its page's order. */
export function shownCommands(): ShownCommand[] {
  const pages = [
    'README.md',
    ...readdirSync(docs, { encoding: 'utf8', recursive: true })
      .filter((name) => name.endsWith('.md'))
      .map((name) => (name === 'README.md' ? './README.md' : name)),
  ];
  return pages.flatMap((page) => commandsOf(page, readPage(page)));
}

/** Generated parts are left out, because they come from the commands themselves. */
export function commandsOf(page: string, markdown: string): ShownCommand[] {
  const written = markdown.replace(/<!-- generated[\s\S]*?<!-- end -->/g, '');
  const pieces = written.matchAll(/^( *)```(\w*)\n([\s\S]*?)^ *```|`([^`]+)`/gm);
  return [...pieces].flatMap(([, indent = '', language = '', indented = '', span]): ShownCommand[] => {
    if (span !== undefined)
      return programs.test(span) ? [{ page, text: span.replace(/\s+/g, ' '), output: '', place: 'text' }] : [];
    const block = indented.replace(new RegExp(`^${indent}`, 'gm'), '').replace(/ \\\n\s*/g, ' ');
    if (language === 'console') {
      const steps = consoleSteps(`\`\`\`console\n${block}\`\`\``);
      return steps.map(({ command, output }) => ({ page, text: withoutComment(command), output, place: 'console' }));
    }
    if (!['sh', 'bash', 'shell', ''].includes(language)) return [];
    // The indented lines of a loop, and its end, belong to the line before.
    const lines = block.split(/\n(?! |done|fi\b)/).map(withoutComment);
    return lines.filter((text) => text !== '').map((text) => ({ page, text, output: '', place: 'sh' }));
  });
}

function withoutComment(line: string): string {
  return line.replace(/(^|\s+)# .*$/, '').trim();
}

/**
 * Whether the text only names a command, as in "run `flotilla recover`" or `flotilla check --data-dir DIR`: it has nothing but the words of a
 * command, options, and placeholders in capitals. For Flotilla's programs these must stand in the reference, which is generated from the code.
 */
export function isMention({ place, text }: ShownCommand): boolean {
  if (place !== 'text') return false;
  const [program = '', ...rest] = text.replace(/^npx /, '').split(' ');
  const words = rest.filter((word) => !/^(--[a-z-]+|[A-Z]+…?|\w+=[A-Z]+)$/.test(word));
  const flags = rest.filter((word) => word.startsWith('--') && word !== '--help');
  if (program === 'etcdctl') return /^(member( \w+)?|snapshot \w+|(user|role) \w+|lock|get)$/.test(words.join(' '));
  if (program === 'npm') {
    const { scripts } = JSON.parse(readFileSync(new URL('package.json', root), 'utf8'));
    return words.length === 2 && words[0] === 'run' && Object.hasOwn(scripts, words[1]!);
  }
  if (!program.startsWith('flotilla')) return false;
  const reference =
    program === 'flotilla' ? referenceOf(words) : words.length === 0 && readPage('reference/configuration.md');
  return reference !== false && flags.every((flag) => new RegExp(`${flag}[ \`]`).test(reference));
}

/** The options of all commands, and the sections of this command and of those above it; `false` if there is no such command. */
function referenceOf(words: readonly string[]): string | false {
  const [common = '', ...sections] = readPage('reference/commands.md').split(/^#{2,} /m);
  const names = words.map((_, at) => words.slice(0, at + 1).join(' '));
  const own = names.map((name) => sections.find((section) => section.startsWith(`${name}\n`)));
  return !own.includes(undefined) && common + own.join('');
}
