import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { makeController, siteFolder } from './controller-host.ts'

// The tests depend on each other. node1 is the member, and node2 the controller.
const unit = 'etcd-deploy-maintain-test'
const scratch = mkdtempSync(join(tmpdir(), 'etcd-deploy-test-'))
const patience = { timeout: 120_000, interval: 500 }

beforeAll(async () => {
  await labReset(['node1', 'node2'])
  await makeController('node2', scratch, { nodes: { node1: { address: labHost('node1').address } } })
  await typed('etcd-deploy up; etcd-deploy maintain --install')
})
afterAll(() => rmSync(scratch, { recursive: true, force: true }))

test('systemd takes the settings of the nightly timer', async () => {
  await expect.poll(state, patience).toBe('dead success')
  const shown = await typed(`systemctl show ${unit}.service ${unit}.timer`)
  for (const setting of [
    /^RuntimeMaxUSec=4h 2min$/m,
    /^RestartUSec=3min$/m,
    /^StartLimitIntervalUSec=50min$/m,
    /:00 UTC ;/,
  ])
    expect(shown).toMatch(setting)
})

test('a run that cannot reach the hosts is repeated until it can', async () => {
  await shorten('RestartSec=4s')
  await hostOutput('node1', 'systemctl stop ssh')
  await typed(`systemctl start ${unit}`)
  await expect.poll(state, patience).toBe('auto-restart exit-code')
  await hostOutput('node1', 'systemctl start ssh')
  await expect.poll(state, patience).toBe('dead success')
})

test('a run that hangs is ended and repeated', async () => {
  await shorten('RestartSec=4s', 'RuntimeMaxSec=15s')
  await typed(`systemctl start ${unit}; until systemctl kill -s STOP ${unit}; do :; done`)
  await expect.poll(state, patience).toBe('auto-restart timeout')
  await expect.poll(state, patience).toBe('dead success')
})

test('a run that needs a person is not repeated', async () => {
  await shorten('RestartSec=1s')
  await typed(
    `cp inventory.json kept; sed -i 's/^{/{"tls":{"sans":["new.example"]},/' inventory.json; systemctl start ${unit}`,
  )
  await expect.poll(state, patience).toBe('failed exit-code')
  expect(await typed(`mv kept inventory.json; systemctl show ${unit} -p ExecMainStatus,NRestarts`)).toMatch(
    /NRestarts=0\nExecMainStatus=4/,
  )
})

test('the retries of a lasting failure end, the timer stays, and a new installation starts a run', async () => {
  await shorten('RestartSec=1s')
  await hostOutput('node1', 'systemctl stop ssh')
  await typed(`systemctl start ${unit}`)
  await expect.poll(state, patience).toMatch(/^failed /)
  expect(await typed(`systemctl show ${unit} -p NRestarts; systemctl show ${unit}.timer -p SubState`)).toBe(
    'NRestarts=6\nSubState=waiting\n',
  )
  await hostOutput('node1', 'systemctl start ssh')
  await typed('etcd-deploy maintain --install')
  await expect.poll(state, patience).toBe('dead success')
  await typed('etcd-deploy maintain --uninstall')
})

test('the timer replaces the line for cron, and survives an upgrade of Node.js by Homebrew', async () => {
  await hostOutput('node2', 'cat >/usr/local/bin/crontab; chmod 755 /usr/local/bin/crontab', crontab)
  const line = `7 03 * * *  cd '${siteFolder}' && HOME=/root /gone/node /gone/etcd-deploy maintain '${siteFolder}/inventory.json' --every 1d`
  await hostOutput('node2', 'cat >/root/crontab', `@daily other\n${line.replaceAll('%', '\\%')}\n`)
  await typed(`mkdir -p /brew/opt /brew/Cellar/node/24.1.0/bin; ln /usr/local/bin/node /brew/Cellar/node/24.1.0/bin
    ln -s ../Cellar/node/24.1.0 /brew/opt/node; /brew/opt/node/bin/node /usr/local/bin/etcd-deploy maintain --install`)
  expect(await typed('crontab -l')).toBe('@daily other\n')
  await expect.poll(state, patience).toBe('dead success')
  await typed(`mv /brew/Cellar/node/24.1.0 /brew/Cellar/node/24.2.0; ln -sfn ../Cellar/node/24.2.0 /brew/opt/node
    systemctl start ${unit}`)
  await expect.poll(state, patience).toBe('dead success')

  const ofNvm = '/root/.nvm/versions/node/v24.1.0/bin'
  const output = await typed(`mkdir -p ${ofNvm}; ln /usr/local/bin/node ${ofNvm}
    ${ofNvm}/node /usr/local/bin/etcd-deploy maintain --install --dry-run 2>&1`)
  expect(output).toContain(`! the schedule needs ${ofNvm}/node, which belongs to one version`)
  await typed('etcd-deploy maintain --uninstall')
})

const crontab = `#!/bin/sh
if [ "$1" = -l ]; then cat /root/crontab; else cat >/root/crontab; fi
`

function typed(command: string): Promise<string> {
  return hostOutput('node2', `set -e; cd '${siteFolder}'; export HOME=/root; ${command}`)
}

async function state(): Promise<string> {
  const shown = await typed(`systemctl show ${unit} -p SubState,Result`)
  return [/SubState=(.*)/, /Result=(.*)/].map((pattern) => pattern.exec(shown)?.[1]).join(' ')
}

async function shorten(...settings: string[]): Promise<void> {
  const folder = `/run/systemd/system/${unit}.service.d`
  await typed(`mkdir -p ${folder}; printf '%s\\n' '[Service]' ${settings.join(' ')} >${folder}/short.conf
    systemctl daemon-reload; systemctl reset-failed ${unit}`)
}
