import { expect, test } from 'vitest'

import { hostSettingProblems } from '#features/check/host-settings.ts'

function warnings(stdout: string, { nodes = 3, code = 0 } = {}): string[] {
  const problems = hostSettingProblems('node2', { code, stdout, stderr: '' }, nodes)
  expect(problems.every(({ warning }) => warning)).toBe(true)
  return problems.map(({ error }) => [error.code, error.message, error.next].flat().join('\n'))
}

test.each([
  ['locksmithd', /--on node2 -- systemctl mask --now locksmithd\n.*exec --rolling --reboot=if-needed$/],
  ['zincati', /mask --now zincati\n.*exec --rolling --reboot --sudo -- rpm-ostree upgrade$/],
  ['unattended-upgrades', /Automatic-Reboot "false".*\n.*exec --rolling/],
  ['dnf-automatic', /reboot = never.*\n.*exec --rolling/],
  ['transactional-update', /REBOOT_METHOD=none.*\n.*exec --rolling/],
])('the warning of %s says how to turn it off, and names exec --rolling', (program, advice) => {
  expect(warnings(`reboots ${program}\n`)).toEqual([expect.stringMatching(advice)])
})

test('a single member is warned only of its journal', () => {
  expect(warnings('reboots zincati\nvolatile-journal\n', { nodes: 1 })).toEqual([
    expect.stringMatching(/^log-volatile\n[^]*Storage=persistent/),
  ])
})

test('unknown lines of a host are ignored, and a failed script is reported', () => {
  expect(warnings('reboots $(id)\n')).toEqual([])
  expect(warnings('', { code: 1 })).toEqual([expect.stringContaining('could not be read')])
})
