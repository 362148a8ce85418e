import { loadInventory } from '#inventory/load.ts'

export type CompletionShell = 'bash' | 'zsh' | 'fish'

/**
 * Each script asks etcd-deploy for the candidates, so that they always match the installed version. If there are no
 * candidates, the shell completes file names.
 */
export const scripts: Record<CompletionShell, string> = {
  bash: `_etcd_deploy() {
  local IFS=$'\\n'
  COMPREPLY=($(etcd-deploy completion bash -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _etcd_deploy etcd-deploy
`,
  // The last line is for a file in $fpath, which zsh runs as the function itself.
  zsh: `#compdef etcd-deploy
_etcd_deploy() {
  local -a found
  found=("\${(@f)$(etcd-deploy completion zsh -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ -n "$found" ]]; then _describe etcd-deploy found; else _files; fi
}
if [[ "$funcstack[1]" == _etcd-deploy ]]; then _etcd_deploy; else compdef _etcd_deploy etcd-deploy; fi
`,
  fish: `function __etcd_deploy_complete
  set -l words (commandline -opc)
  set -e words[1]
  set -l last (commandline -ct)
  set -l found (etcd-deploy completion fish -- $words "$last" 2>/dev/null)
  if set -q found[1]
    printf '%s\\n' $found
  else
    __fish_complete_path "$last"
  end
end
complete -c etcd-deploy -f -a '(__etcd_deploy_complete)'
`,
}

/** Writes a candidate as the shell's script expects it. bash shows no descriptions. */
export function candidateLine(shell: CompletionShell, word: string, description = ''): string {
  if (shell === 'bash' || description === '') return word
  return shell === 'fish' ? `${word}\t${description}` : `${word.replaceAll(':', '\\:')}:${description}`
}

/** Returns no names if the inventory is missing or invalid, because a shell completion cannot show errors. */
export async function nodeNames(inventory: string | undefined): Promise<string[]> {
  try {
    const { nodes } = await loadInventory(inventory, { connects: false })
    return nodes.map(({ name }) => name)
  } catch {
    return []
  }
}

/** Completes a list of nodes that are separated by commas. Each node is suggested once. */
export function continueList(names: readonly string[], last: string): string[] {
  const before = last.slice(0, last.lastIndexOf(',') + 1)
  const named = before.split(',')
  return names.filter((name) => !named.includes(name)).map((name) => before + name)
}
