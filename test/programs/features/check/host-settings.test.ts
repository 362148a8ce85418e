import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'

const script = shellFile(import.meta.url, '../../../../src/features/check/host-settings.sh')

type Files = Record<string, string>

/** Runs the script on a host with these active units, and these files from old to new. bin/ has its programs. */
function findings(units: string, files: Files): string {
  const root = mkdtempSync(join(tmpdir(), 'host settings-'))
  const systemctl = `case ' ${units} ' in *" $3 "*) ;; *) exit 3 ;; esac`
  for (const [timeS, [path, text]] of Object.entries({ 'bin/systemctl': systemctl, ...files }).entries()) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), path.startsWith('bin/') ? `#!/bin/sh\n${text}\n` : text, { mode: 0o755 })
    utimesSync(join(root, path), timeS, timeS)
  }
  const env = { PATH: `${root}/bin:/usr/bin:/bin`, LC_ALL: 'C' }
  const { status, stdout, stderr } = spawnSync('sh', ['-euc', script, 'sh', root], { env, encoding: 'utf8' })
  expect([status, stderr]).toEqual([0, ''])
  return stdout.trim()
}

const flatcar = 'locksmithd.service update-engine.service'
const strategy = (name: string): Files => ({
  'run/update-engine/coordinator.conf': `NAME=locksmithd\nSTRATEGY=${name}\n`,
})
const zincati = (files: Files): Files => ({
  'usr/lib/zincati/config.d/10-auto-updates.toml': '[updates]\nenabled = true',
  'usr/lib/zincati/config.d/30-updates-strategy.toml': '[updates]\nstrategy = "immediate"',
  ...Object.fromEntries(Object.entries(files).map(([name, text]) => [`etc/zincati/config.d/${name}.toml`, text])),
})
const apt = (values: string): Files => ({ 'bin/unattended-upgrade': '', 'bin/apt-config': `echo ${values}` })
const dnf = (text: string): Files => ({ 'etc/dnf/automatic.conf': `[commands]\n${text}\n` })
const suse = 'transactional-update.timer rebootmgr.service'
const method = (name: string, ofRebootmgr = 'best-effort'): Files => ({
  'usr/etc/transactional-update.conf': '#REBOOT_METHOD=none\n',
  'etc/transactional-update.conf': name && `REBOOT_METHOD="${name}"\n`,
  'bin/rebootmgrctl': `echo 'Reboot strategy: ${ofRebootmgr}'`,
})

test.each<[program: string, units: string, Files]>([
  ['locksmithd', flatcar, strategy('reboot')],
  ['locksmithd', flatcar, {}],
  ['zincati', 'zincati.service', zincati({})],
  ['zincati', 'zincati.service', zincati({ '55-own': '[updates]\nstrategy = "periodic"' })],
  ['zincati', 'zincati.service', zincati({ '05-too-early': '[updates]\nenabled = false' })],
  ['unattended-upgrades', 'apt-daily-upgrade.timer', apt('interval=1 reboot=true')],
  ['dnf-automatic', 'dnf-automatic-install.timer', dnf('apply_updates = no\nreboot = when-needed')],
  ['dnf-automatic', 'dnf5-automatic.timer', dnf('apply_updates=True\nreboot=when-changed\nreboot_command = x')],
  ['transactional-update', suse, method('')],
  ['transactional-update', suse, method('systemd', 'off')],
  ['transactional-update', 'transactional-update.timer', method('auto', 'off')],
])('%s reboots without a lock with %s and %j', (program, units, files) => {
  expect(findings(units, files)).toBe(`reboots ${program}`)
})

test.each<[units: string, Files]>([
  [flatcar, strategy('etcd-lock')],
  ['update-engine.service', strategy('reboot')],
  ['locksmithd.service', strategy('reboot')],
  ['', zincati({})],
  ['zincati.service', zincati({ '55-own': "[updates]\nstrategy = 'fleet_lock' # airlock" })],
  ['zincati.service', zincati({ '10-auto-updates': 'updates.enabled = false' })],
  ['apt-daily-upgrade.timer', apt('interval=1')],
  ['apt-daily-upgrade.timer', apt('reboot=true')],
  ['apt-daily-upgrade.timer', apt('periodic=0 interval=1 reboot=true')],
  ['', apt('interval=1 reboot=true')],
  ['dnf-automatic.timer', dnf('apply_updates = no\nreboot = when-needed')],
  ['dnf-automatic-install.timer', dnf('# reboot = when-needed\nreboot = never')],
  ['', dnf('apply_updates = yes\nreboot = when-needed')],
  [suse, method('none')],
  [suse, method('kured')],
  [suse, method('', 'off')],
])('nothing reboots without a lock with %j and %j', (units, files) => {
  expect(findings(units, files)).toBe('')
})

test.each([
  [['var/log/journal/1f'], ''],
  [['var/log/journal/1f', 'run/log/journal/of-the-initrd'], ''],
  [['run/log/journal/1f', 'var/log/journal/1f'], ''],
  [['run/log/journal/1f'], 'volatile-journal'],
  [['var/log/journal/1f', 'run/log/journal/1f'], 'volatile-journal'],
  [[], 'volatile-journal'],
])('with journals in %j, the finding is %j', (folders, expected) => {
  const journals = Object.fromEntries(folders.map((folder) => [`${folder}/system.journal`, '']))
  expect(findings('', { 'etc/machine-id': '1f\n', ...journals })).toBe(expected)
})
