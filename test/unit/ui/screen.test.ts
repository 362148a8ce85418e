import { EventEmitter } from 'node:events'

import { expect, test } from 'vitest'

import { fitting, openScreen } from '#ui/screen.ts'

test.each([
  ['a text that fits is complete', 'a\nb\nc', 80, 3, ['a', 'b', 'c']],
  ['a longer text is cut and shows the number of omitted lines', 'a\nb\nc\nd', 80, 3, ['a', 'b', '… 2 more lines']],
  ['a long line counts as several rows', `${'x'.repeat(25)}\nb\nc`, 10, 4, ['x'.repeat(25), '… 2 more lines']],
  [
    'escape sequences have no width',
    `\u001b[31m${'x'.repeat(10)}\u001b[39m\nb`,
    10,
    2,
    [`\u001b[31m${'x'.repeat(10)}\u001b[39m`, 'b'],
  ],
])('%s', (_, text, columns, rows, lines) => {
  expect(fitting(text, columns, rows)).toEqual(lines)
})

class Terminal extends EventEmitter {
  columns = 80
  rows = 24
  written = ''
  write(text: string): boolean {
    this.written += text
    return true
  }
}

test('closing restores the terminal and prints the last text', () => {
  const terminal = new Terminal()
  const listeners = process.listenerCount('exit')
  const screen = openScreen(terminal as unknown as NodeJS.WriteStream)
  screen.show('first')
  screen.show('second')
  screen.close()
  const { written } = terminal
  expect(written.startsWith('\u001b[?1049h\u001b[?25l')).toBe(true)
  expect(written).toMatch(/first[^]*second/)
  expect(written.endsWith('\u001b[?25h\u001b[?1049lsecond\n')).toBe(true)
  expect([process.listenerCount('exit'), terminal.listenerCount('resize')]).toEqual([listeners, 0])
})

test('the text is redrawn after the terminal changes its size', () => {
  const terminal = new Terminal()
  const screen = openScreen(terminal as unknown as NodeJS.WriteStream)
  screen.show('a\nb\nc')
  terminal.written = ''
  terminal.rows = 2
  terminal.emit('resize')
  expect(terminal.written).toContain('… 2 more lines')
  screen.close()
})
