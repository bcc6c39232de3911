import type { Command as CommandLine } from 'commander';
import type { Command } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** Arguments of `completion`. */
export interface CompletionArguments {
  readonly shell: 'bash' | 'zsh' | 'fish';
  /** The command line whose words are completed. */
  readonly program: CommandLine;
}

/** `completion SHELL`: prints a script that completes commands and options, as they are in this version. */
export const completion: Command<CompletionArguments> = async ({ terminal }, { shell, program }) => {
  const places = placesOf(program, program.name());
  await terminal.write({ bash: bashScript, zsh: zshScript, fish: fishScript }[shell](places));
  return exitCode.ok;
};

/** The subcommands and options that may follow a command. */
interface Place {
  /** The commands so far: `flotilla region list`. */
  readonly path: string;
  readonly words: readonly { readonly word: string; readonly description: string }[];
}

function placesOf(command: CommandLine, path: string): Place[] {
  const commands = command.commands.map((each) => ({ word: each.name(), description: each.description() }));
  const own = command.options.map((option) => ({
    word: option.long ?? option.short ?? '',
    description: option.description,
  }));
  const inherited = ancestorsOf(command).flatMap(({ options }) =>
    options.map((option) => ({ word: option.long ?? '', description: option.description })),
  );
  const words = [...commands, ...own, ...inherited].filter(({ word }) => word !== '' && word !== '--version');
  return [{ path, words }, ...command.commands.flatMap((each) => placesOf(each, `${path} ${each.name()}`))];
}

function ancestorsOf({ parent }: CommandLine): CommandLine[] {
  return parent === null ? [] : [parent, ...ancestorsOf(parent)];
}

/** Follows the commands that were typed, and offers what may stand behind them; files where nothing fits. */
function bashScript(places: readonly Place[]): string {
  const cases = places.map(({ path, words }) => `    '${path}') words='${words.map(({ word }) => word).join(' ')}' ;;`);
  return `# flotilla: put \`source <(flotilla completion bash)\` into ~/.bashrc
_flotilla() {
  local path=flotilla words= word
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case " ${places.map(({ path }) => path.replaceAll(' ', '/')).join(' ')} " in *" \${path// //}/$word "*) path="$path $word" ;; esac
  done
  case "$path" in
${cases.join('\n')}
  esac
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _flotilla flotilla
`;
}

function zshScript(places: readonly Place[]): string {
  const script = bashScript(places).replace(/^.*\n/, '');
  return `# flotilla: put \`source <(flotilla completion zsh)\` into ~/.zshrc, behind compinit\nautoload -U +X bashcompinit && bashcompinit\n${script}`;
}

function fishScript(places: readonly Place[]): string {
  const lines = places.flatMap(({ path, words }) => {
    const commands = path.split(' ').slice(1);
    const isHere = commands.map((command) => `__fish_seen_subcommand_from ${command}`).join('; and ');
    const condition = isHere === '' ? '__fish_use_subcommand' : isHere;
    return words.map(({ word, description }) => {
      const what = word.startsWith('--') ? `-l ${word.slice(2)}` : `-f -a ${word}`;
      return `complete -c flotilla -n '${condition}' ${what} -d '${description.replaceAll(/[\\']/g, '\\$&')}'`;
    });
  });
  return `# flotilla: flotilla completion fish > ~/.config/fish/completions/flotilla.fish\n${lines.join('\n')}\n`;
}
