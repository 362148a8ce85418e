import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { printed, writeFiles } from '../../found/on-hosts.ts'
import { hostOutput, killHost, labHost, startHost } from '../../lab/lab.ts'
import { expectDone, notesOf, problemText } from '../support/run-events.ts'
import { siteOf, type UnmanagedSite } from './found-site.ts'
import { prepareHosts, runUnit, singleMemberFlags, untilSucceeds } from './hand-made.ts'

const host = 'node1'
const yes = ['--yes', '--allow-downtime']
const etcd = `/usr/local/bin/etcd ${singleMemberFlags(host)}`
const previousUnit = {
  service: `Type=notify\nUser=etcd\nRestart=always\nExecStart=${etcd}\nExecStop=/bin/sh -c 'kill $MAINPID'`,
  install: 'WantedBy=multi-user.target\nAlias=store.service',
}
const idle = 'ExecStart=/bin/sleep infinity'
const dependents = { requires: 'Requires', binds: 'BindsTo', part: 'PartOf', requisite: 'Requisite' }
const tied = [...Object.keys(dependents), 'indirect', 'sidecar'].join(' ')

describe('the host around an adopted etcd', { timeout: 240_000 }, () => {
  let site: UnmanagedSite
  const convert = () => site.run('adopt --convert --no-snapshot', ...yes)
  const processes = (units: string) => hostOutput(host, `systemctl show -p Id -p MainPID -p ActiveState ${units}`)
  const serves = () => untilSucceeds(host, 'etcdctl get key --command-timeout=1s')

  beforeAll(async () => {
    await prepareHosts([host])
    site = siteOf({ endpoints: [] }, [host])
  }, 200_000)

  afterAll(() => site.remove())

  test('a unit that also runs another program is not stopped', async () => {
    await writeFiles(host, { '/usr/local/bin/supervise': `#!/bin/sh\nsleep infinity &\n${etcd} &\nwait` }, '755')
    await runUnit(host, 'supervisor', { service: 'User=etcd\nExecStart=/usr/local/bin/supervise' })
    await serves()
    await hostOutput(host, 'etcdctl put key value')
    const before = await processes('supervisor')
    const { answer, run } = await site.look()
    expect(answer?.obstacles, run.stdout + run.stderr).toMatchObject([
      { message: expect.stringContaining('supervisor.service, which also runs sleep') as string },
    ])
    await expectDone(site.run('status'))
    const refused = await convert()
    expect(refused.code, refused.stdout).toBe(3)
    expect(problemText(refused)).toContain('give etcd a unit of its own')
    expect(await processes('supervisor')).toBe(before)
    await hostOutput(host, 'systemctl disable --now supervisor')
  })

  test('the unit of sshd is not stopped for an etcd that was started from a login', async () => {
    // Without pam_systemd, the processes of a login stay in the control group of sshd, like this one.
    const dropIn = '/etc/systemd/system/ssh.service.d/login.conf'
    await writeFiles(host, { [dropIn]: `[Service]\nExecStartPost=/bin/sh -c 'setpriv --reuid etcd ${etcd} &'` })
    await hostOutput(host, `systemctl daemon-reload; systemctl restart ssh; rm ${dropIn}; systemctl daemon-reload`)
    await serves()
    const refused = await convert()
    expect(refused.code, refused.stdout).toBe(3)
    expect(problemText(refused)).toMatch(/inside the unit ssh.service, which also runs sshd/)
    await hostOutput(host, 'kill $(ss -Hltnp sport = :2380 | grep -oP "pid=\\K\\d+")')
    await untilSucceeds(host, '! pgrep -x etcd')
  })

  test('a member is rolled back if a unit that was active has stopped, and that unit runs again', async () => {
    await runUnit(host, 'etcd', previousUnit)
    for (const [name, relation] of Object.entries(dependents))
      await runUnit(host, name, { unit: `${relation}=etcd.service\nAfter=etcd.service`, service: idle })
    await runUnit(host, 'indirect', { unit: 'Requires=store.service requires.service', service: idle })
    await runUnit(host, 'sidecar', { service: idle, install: 'WantedBy=etcd.service' })
    await runUnit(host, 'fragile', {
      service: "ExecStart=/bin/sh -c 'while pgrep -x etcd >/dev/null; do sleep 0.05; done; exit 1'",
    })
    const before = await processes(tied)
    await writeFiles(host, {
      '/etc/systemd/system/unloaded.service': `[Unit]\nRequires=store.service\n[Service]\n${idle}`,
      '/etc/systemd/system/asking.service': `[Service]\nExecStartPre=/bin/systemctl is-active etcd\n${idle}`,
    })
    expect((await site.look()).answer?.obstacles).toEqual([])
    const run = await convert()
    expect(run.code, run.stdout).toBe(1)
    expect(notesOf(run)).toMatch(/tied to it: asking.service, binds.service, .*sidecar.service, unloaded.service/)
    expect(problemText(run)).toMatch(/the unit fragile.service is no longer active[^]*runs again as before/)
    expect(await processes(tied)).toBe(before)
    await untilSucceeds(host, 'systemctl is-active -q fragile')
    await hostOutput(host, 'systemctl disable --now fragile; test ! -e /etc/systemd/system/etcd.service.d')
  })

  test('a member is rolled back if a client that was admitted is rejected', async () => {
    const { address } = labHost(host)
    const rule = `INPUT -d ${address} -p tcp --dport 2379 -j REJECT`
    const service = `Type=oneshot\nRemainAfterExit=yes\nExecStart=/usr/sbin/iptables -I ${rule}\nExecStop=/usr/sbin/iptables -D ${rule}`
    await runUnit(host, 'filter', {
      unit: 'PartOf=etcd-main.service',
      service,
      install: 'WantedBy=etcd-main.service',
    })
    await hostOutput(host, 'systemctl stop filter')
    const run = await convert()
    await hostOutput(host, 'systemctl disable filter; rm /etc/systemd/system/filter.service; systemctl daemon-reload')
    expect(problemText(run)).toContain(
      `without a certificate was admitted at http://${address}:2379, and is now rejected`,
    )
    await hostOutput(host, `etcdctl --endpoints ${address}:2379 get key`)
  })

  test('a member is rolled back if it listens on another socket', async () => {
    const run = await withDropIn(
      site,
      ['BindReadOnlyPaths=/usr/local/bin/opening:/opt/etcd-main/bin/etcd'],
      async () => {
        const script = '#!/bin/sh\nexec /usr/local/bin/etcd --listen-metrics-urls http://0.0.0.0:2399'
        await writeFiles(host, { '/usr/local/bin/opening': script }, '755')
        return convert()
      },
    )
    expect(problemText(run)).toMatch(/it also listens on (\[::\]|0\.0\.0\.0):2399[^]*runs again as before/)
  })

  test('dependent units keep running through the conversion, and start at the next boot', async () => {
    const before = await processes(tied)
    await expectDone(convert())
    expect(await processes(tied)).toBe(before)
    await expectDone(site.run('restart', ...yes))
    expect(await processes(tied)).toBe(before)
    await reboot()
    expect(await hostOutput(host, 'pgrep -cx etcd; systemctl is-active etcd-main')).toMatch(/^1\nactive/)
  })

  test('the placeholder starts no second etcd if a playbook writes its file again', async () => {
    await runUnit(host, 'etcd', previousUnit)
    expect(await hostOutput(host, 'systemctl show etcd -p SubState -p NRestarts')).toMatch(
      /NRestarts=0\s+SubState=exited/,
    )
    await untilSucceeds(host, `[ "$(systemctl is-active ${tied} | sort -u)" = active ]`)
  })

  test('adopt --revert refuses while a unit requires the new one', async () => {
    await runUnit(host, 'newer', { unit: 'Requires=etcd-main.service', service: idle })
    const run = await site.run('adopt --revert solo', ...yes)
    expect(run.code, run.stdout).toBe(3)
    expect(problemText(run)).toContain('systemctl edit --full newer.service')
    await hostOutput(
      host,
      'systemctl disable --now newer; rm /etc/systemd/system/newer.service; systemctl daemon-reload',
    )
  })

  test('dependent units keep running through adopt --revert, and start at the next boot', async () => {
    const before = await processes(tied)
    await expectDone(site.run('adopt --revert solo', ...yes))
    expect(await processes(tied)).toBe(before)
    await reboot()
    await serves()
    expect(await printed(host, 'etcdctl get key --print-value-only; systemctl is-active etcd-main')).toBe(
      'value\ninactive\n',
    )
  })

  async function reboot(): Promise<void> {
    await hostOutput(host, 'sync')
    await killHost(host)
    await startHost(host)
    await untilSucceeds(host, `[ "$(systemctl is-active ssh ${tied} 2>&1 | sort -u)" = active ]`)
  }
})

async function withDropIn<T>(site: UnmanagedSite, lines: readonly string[], work: () => Promise<T>): Promise<T> {
  const before = site.inventory()
  site.edit((text) => text.replace('service: {', () => `service: { dropIn: ${JSON.stringify(lines)},`))
  try {
    return await work()
  } finally {
    site.edit(() => before)
  }
}
