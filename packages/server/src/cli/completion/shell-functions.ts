/** Completion scripts for bash and zsh. Both contain the same function that finds completions, and one that passes them on. */
import {
  type CommandLineDescription,
  type Completions,
  type DescribedCommand,
  type DescribedFlag,
  firstWordsOf,
  groupsOf,
} from '../../terminal/commands/command-line-description.ts';

export function bashScript(line: CommandLineDescription): string {
  return `# Completion of synod for bash: source <(synod completion bash)
${functions(line)}
_synod() {
  local current=\${COMP_WORDS[COMP_CWORD]} answer= kind= word
  # Bash cuts --flag=value into three words.
  [[ $current == = ]] && current=
  _synod_offer "\${COMP_WORDS[@]:1:COMP_CWORD-1}"
  COMPREPLY=()
  case $kind in
    words) while read -r word; do COMPREPLY+=("$word"); done < <(compgen -W "$answer" -- "$current") ;;
    file) while read -r word; do COMPREPLY+=("$word"); done < <(compgen -f -- "$current") ;;
    directory) while read -r word; do COMPREPLY+=("$word"); done < <(compgen -d -- "$current") ;;
    command) while read -r word; do COMPREPLY+=("$word"); done < <(compgen -c -- "$current") ;;
  esac
  if [[ $kind == file || $kind == directory ]] && type compopt &>/dev/null; then
    compopt -o filenames 2>/dev/null
  fi
}
complete -F _synod synod
`;
}

export function zshScript(line: CommandLineDescription): string {
  return `#compdef synod
# Completion of synod for zsh: source <(synod completion zsh)
${functions(line)}
_synod() {
  local current=\${words[CURRENT]} answer= kind=
  local -a before=("\${(@)words[2,CURRENT-1]}")
  if [[ $current == --*=* ]]; then
    before+=("\${current%%=*}")
    current=\${current#*=}
    compset -P '*='
  fi
  _synod_offer "\${before[@]}"
  case $kind in
    words) compadd -- \${=answer} ;;
    file) _files ;;
    directory) _files -/ ;;
    command) _command_names ;;
  esac
}
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then _synod "$@"; else compdef _synod synod; fi
`;
}

/**
 * `_synod_offer WORD...` takes the words before the cursor, and reads the word at the cursor from `$current`. It sets `$kind` to
 * words, file, directory, command or text (no completion), and for `words` sets `$answer` to them.
 */
function functions(line: CommandLineDescription): string {
  const { commands, globalFlags } = line;
  const groups = groupsOf(line);
  return `_synod_flag() { # COMMAND FLAG: sets kind and answer for the flag's value; both empty if it takes none
  kind= answer=
  case "$1 $2" in
${commands.flatMap(({ name, flags }) => flags.map((flag) => flagCase(flag, name))).join('')}${globalFlags.map((flag) => flagCase(flag)).join('')}  esac
}
_synod_flags() { # COMMAND: sets answer to its flags
  kind=words answer=
  case "$1" in
${commands.map(({ name, flags }) => `    "${name}") answer="${flagWords(flags)}" ;;\n`).join('')}  esac
  case "$1" in
    ${line.others.join('|')}) answer="$answer --help" ;;
    *) answer="$answer ${flagWords(globalFlags)} --help" ;;
  esac
}
_synod_place() { # COMMAND NUMBER: sets kind and answer for this argument, counted from 0
  kind=text answer=
  case "$1 $2" in
${commands.flatMap(placeCases).join('')}  esac
}
_synod_offer() {
  local word name= flag= over= places=0
  for word in "$@"; do
    if [[ -n $flag ]]; then
      [[ $word == "=" ]] || flag=
    elif [[ -z $over && $word == -- ]]; then
      over=1
      case "$name" in
${commands.flatMap(dashesCase).join('')}      esac
    elif [[ $word == "=" ]]; then flag="="
    elif [[ -z $over && $word == -?* ]]; then
      _synod_flag "$name" "\${word%%=*}"
      [[ -z $kind || $word == *=* ]] || flag=$word
    elif [[ -z $name ]]; then name=$word
    else
      case "$name" in
        ${[...groups.keys()].join('|')}) name="$name $word" ;;
        *) places=$((places + 1)) ;;
      esac
    fi
  done
  if [[ -n $flag ]]; then _synod_flag "$name" "$flag"; return; fi
  if [[ -z $over && $current == -* ]]; then _synod_flags "$name"; return; fi
  kind=words
  case "$name" in
    "") answer="${firstWordsOf(line).join(' ')}" ;;
${[...groups].map(([first, second]) => `    ${first}) answer="${second.join(' ')}" ;;\n`).join('')}    *)
      _synod_place "$name" "$places"
      # A key cannot be completed, so offer the flags.
      [[ $kind != text || -n $current$over ]] || _synod_flags "$name" ;;
  esac
}`;
}

function flagWords(flags: readonly DescribedFlag[]): string {
  return flags
    .flatMap(({ name, short }) => [`--${name}`, ...(short === undefined ? [] : [`-${short}`])])
    .join(' ');
}

/** A branch of `case "COMMAND FLAG"`, or '' for a flag without a value. Without `command`, it matches all commands. */
function flagCase({ name, short, value }: DescribedFlag, command?: string): string {
  if (value === undefined) return '';
  const patterns = [`--${name}`, ...(short === undefined ? [] : [`-${short}`])].map((flag) =>
    command === undefined ? `*" ${flag}"` : `"${command} ${flag}"`,
  );
  return `    ${patterns.join('|')}) ${assignment(value)} ;;\n`;
}

function placeCases({ name, places }: DescribedCommand): string[] {
  if (places.every((offer) => offer === 'text')) return [];
  return places.map((offer, at) => {
    const place = at === places.length - 1 ? `"${name} "*` : `"${name} ${at}"`;
    return `    ${place}) ${assignment(offer)} ;;\n`;
  });
}

/** After `--` follows the program that the command runs. */
function dashesCase({ name, places }: DescribedCommand): string[] {
  const at = places.indexOf('command');
  return at < 0 ? [] : [`        ${name}) places=${at} ;;\n`];
}

function assignment(offer: Completions): string {
  return typeof offer === 'string' ? `kind=${offer}` : `kind=words answer="${offer.join(' ')}"`;
}
