import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('../..', import.meta.url))

/** The paths of README.md and all pages in docs/, relative to the repository. */
export const pages: readonly string[] = ['README.md', ...globSync('docs/**/*.md', { cwd: root }).toSorted()]

export interface Placed {
  page: string
  line: number
  text: string
}

/** A fenced code block. `text` has no indentation, even inside a list. */
interface Block extends Placed {
  language: string
}

export function read(page: string): string {
  return readFileSync(join(root, page), 'utf8')
}

export function blocksOf(page: string): Block[] {
  const fences = [...read(page).matchAll(/^( *)```(.*)\n([^]*?)^ *```$/gm)]
  return fences.map(({ index, input, 1: indent = '', 2: language = '', 3: text = '' }) => ({
    page,
    line: lineAt(input, index) + 1,
    language,
    text: text.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  }))
}

/** Returns code inside sentences, with line ends replaced by spaces, and `\|` in tables by `|`. */
export function inlineCode(page: string): Placed[] {
  const matches = [...proseOf(page).matchAll(/`([^`]+)`/g)]
  return matches.map(({ index, input, 1: text = '' }) => ({
    page,
    line: lineAt(input, index),
    text: text.replaceAll(/\s*\n\s*/g, ' ').replaceAll('\\|', '|'),
  }))
}

/** `text` is the target of the link. */
export function linksOf(page: string): Placed[] {
  const matches = [...proseOf(page).matchAll(/\]\(([^)\s]+)\)/g)]
  return matches.map(({ index, input, 1: text = '' }) => ({ page, line: lineAt(input, index), text }))
}

/** Returns the anchors that GitHub creates for headings. */
export function anchorsOf(page: string): string[] {
  const headings = [...proseOf(page).matchAll(/^#+ (.*)$/gm)]
  return headings.map(({ 1: heading = '' }) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  )
}

/** Empties code blocks, so that all other lines keep their numbers. */
function proseOf(page: string): string {
  return read(page).replaceAll(/^ *```[^]*?^ *```$/gm, (block) => block.replaceAll(/[^\n]/g, ''))
}

function lineAt(text: string, index: number): number {
  return text.slice(0, index).split('\n').length
}
