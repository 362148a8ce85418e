import { expect, onTestFinished, test, vi } from 'vitest'

import { main } from '#cli/main.ts'

test('a terminal that reports no size gets the output of one with 80 columns', async () => {
  const { isTTY, columns, rows } = process.stdout
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  onTestFinished(() => {
    write.mockRestore()
    Object.assign(process.stdout, { isTTY, columns, rows })
  })
  const outputAt = async (width: number): Promise<string> => {
    write.mockClear()
    Object.assign(process.stdout, { isTTY: true, columns: width })
    await main(['diagnose', '--from', 'docs/examples/disk-stall.recording'])
    return write.mock.calls.map(([text]) => text).join('')
  }
  const usual = await outputAt(80)
  expect(await outputAt(0)).toBe(usual)
  expect(await outputAt(30)).not.toBe(usual)
})
