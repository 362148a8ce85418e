import { posix } from 'node:path'

import { quote } from '#base/quote.ts'
import { shellFile } from '#base/shell-file.ts'
import type { FilePut, Script } from '../host.ts'
import { takePipe, type SudoBypass } from './sudo/beside.ts'
import { sentBytes } from './upload.ts'

export const prelude = shellFile(import.meta.url, './prelude.sh')

/**
 * Returns shell code that runs several scripts ("blocks") one after the other. Before and after each it prints a mark:
 * a line that begins with a random nonce. The functions `ed_…` and `save_changes` come with prelude.sh.
 */
export function composeBlocks(blocks: readonly Script[], afterFailure: 'stop' | 'continue'): string {
  const texts = blocks.map((block, index) => composeBlock(block, index, afterFailure))
  const changing = blocks.filter(({ changes }) => changes === true)
  if (changing.length === 0) return texts.join('\n')
  // `save_changes` syncs the file systems of these paths after each block that changes the host.
  const paths = new Set([...systemFolders, ...changing.flatMap(pathsOf)])
  return [`ed_find_disks ${[...paths].map(quote).join(' ')}`, ...texts].join('\n')
}

/** Programs such as systemctl and useradd write here, although no argument names these directories. */
const systemFolders = ['/etc', '/var/lib', '/usr/local', '/opt']

function pathsOf({ args = [], files = [] }: Script): string[] {
  return [...args.filter((arg) => /^\/[^\n]*$/.test(arg)), ...files.map(({ path }) => posix.dirname(path))]
}

/**
 * The complete script, after a line with its length. The braces make a truncated script a syntax error, so that no part
 * of it runs.
 */
export function composeScript(nonce: string, body: string, beside?: SudoBypass): Buffer {
  // Files are read from descriptor 3: stdin, or with `beside` a named pipe that bypasses sudo's logging.
  const content = beside === undefined ? 'exec 3<&0 </dev/null' : takePipe[beside]
  const text = Buffer.from(`{\ned_nonce=${quote(nonce)}\n${prelude}\n${content}\n${body}\n}`)
  return Buffer.concat([Buffer.from(`${text.length}\n`), text])
}

/** The script of a command that needs one round trip. `guard` is shell code that runs first, to check the lock. */
export function composeRun(blocks: readonly Script[], afterFailure: 'stop' | 'continue', guard = ''): string {
  return `ed_mark begin\n${guard}\n${composeBlocks(blocks, afterFailure)}\ned_exit`
}

// `eval` limits a syntax error to the subshell of this block. Do not add `||` after the subshell: it would disable `set
// -e` in it. The block calls `install_files` at the point where its files are to be installed.
function composeBlock(block: Script, index: number, afterFailure: 'stop' | 'continue'): string {
  const install = (block.files ?? []).map(fileWords).join(' ')
  return [
    `ed_mark block ${index}`,
    `( set -eu; install_files() { ${install === '' ? ':' : `ed_install ${index} ${install}`}; }`,
    `set -- ${(block.args ?? []).map(quote).join(' ')}`,
    `eval ${quote(block.text)} )`,
    `ed_code=$?`,
    // Also after a failure, as the script may have rolled its change back.
    ...(block.changes === true ? ['save_changes || [ "$ed_code" -ne 0 ] || ed_code=1'] : []),
    `ed_mark end ${index} "$ed_code"`,
    afterFailure === 'stop' ? `[ "$ed_code" -eq 0 ] || ed_exit` : ':',
  ].join('\n')
}

/** The arguments of `ed_install` for one file. A `z` after the size means that the content arrives compressed. */
function fileWords(file: FilePut): string {
  if (!/^\/[^\n]*[^\n/]$/.test(file.path)) throw new TypeError(`not the absolute path of a file: ${file.path}`)
  const compressed = file.content.kind === 'file' && file.content.gzip !== undefined
  const mode = file.mode.toString(8).padStart(4, '0')
  const size = `${sentBytes(file)}${compressed ? 'z' : ''}`
  return [file.path, file.owner, file.group, mode, size, sumsOf(file)].map(quote).join(' ')
}

/** Adds the BLAKE2b checksum for hosts with b2sum, because it takes only a fifth of the time. */
function sumsOf({ content }: FilePut): string {
  if (content.kind === 'bytes' || content.blake2b === undefined) return content.sha256
  return `${content.sha256}/${content.blake2b}`
}
