import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'

import type { BackupOptions } from '#inventory/define.ts'
import { ed25519Pair } from '../../instruments/ed25519-pair.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { postponeTimer } from '../support/backups.ts'
import { copyPrograms, installOn, startS3 } from '../support/copy-programs.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

// The host node3 is no member. It stores the copies.
const programs = await copyPrograms()
const user = { id: 'etcd-backups', secret: randomBytes(12).toString('hex') }
const password = randomBytes(12).toString('hex')
let site: Site
let s3 = ''

beforeAll(async () => {
  if ('reason' in programs) return
  await labReset(['node1', 'node3'])
  site = await newSite({ nodes: ['node1'] })
  await expectDone(site.run('up'))
  await hostOutput('node1', 'etcdctl put kept yes')
  for (const host of ['node1', 'node3'] as const) await installOn(host, programs.folder)
  s3 = await startS3('node3', programs.minio, user)
})

beforeEach(({ skip }) => skip('reason' in programs, 'reason' in programs ? programs.reason : ''))

afterAll(async () => {
  if ('reason' in programs) return
  site.remove()
  await hostOutput('node3', 'systemctl stop s3')
})

/**
 * Lets node1 save and copy a backup, and returns its path. Meanwhile collects what other users of the host can see, which must contain none of
 * these secrets.
 */
async function copied(copyWith: string[], files: Record<string, string>, secrets: string[]): Promise<string> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(site.folder, name), text)
  const named = Object.fromEntries(Object.keys(files).map((name) => [name, { file: `./${name}` }]))
  site.edit({ backup: { every: '6h', copyWith, secrets: named } satisfies BackupOptions })
  await expectDone(site.run('up'))
  await postponeTimer()
  await hostOutput(
    'node1',
    `systemd-run --unit=spy sh -c 'while :; do cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ 2>/dev/null | tr "\\0" "\\n" | sort -u; done >/run/seen'`,
  )
  await expectDone(site.run(['backup now', '--on', 'node1']))
  const seen = await hostOutput(
    'node1',
    'systemctl stop spy; sort -u /run/seen; journalctl --sync; journalctl -u etcd-backup',
  )
  expect(seen).toContain(copyWith.find((word) => /^(rclone|restic|sh)$/.test(word)))
  for (const secret of secrets) expect(seen).not.toContain(secret)
  expect(await hostOutput('node1', 'su -s /bin/sh nobody -c "cat /etc/etcd-backup/secrets/*" 2>&1 || :')).toMatch(
    /denied/,
  )
  return (await hostOutput('node1', 'ls /var/backups/etcd/*/*.db | tail -n 1')).trim()
}

async function sumOf(command: string): Promise<string> {
  return (await hostOutput('node1', `${command} | sha256sum`)).split(' ')[0] ?? ''
}

test('rclone encrypts the copies in an S3 bucket', async () => {
  const obscured = (await hostOutput('node1', 'rclone obscure -', password)).trim()
  const config = `[s3]
type = s3
provider = Minio
endpoint = ${s3}
access_key_id = ${user.id}
secret_access_key = ${user.secret}

[offsite]
type = crypt
remote = s3:etcd
password = ${obscured}
`
  const copyWith = ['rclone', '--config', '{secrets}/rclone.conf', 'copyto', '{file}', 'offsite:{name}']
  const file = await copied(copyWith, { 'rclone.conf': config }, [user.secret, obscured, password])
  const rclone = 'rclone --config /etc/etcd-backup/secrets/rclone.conf'
  expect(await sumOf(`${rclone} cat offsite:test-${file.split('/').at(-1)}`)).toBe(await sumOf(`cat ${file}`))
  expect(await hostOutput('node1', `${rclone} lsf s3:etcd`)).not.toMatch(/node1/)
})

test('restic encrypts the copies in an S3 bucket', async () => {
  const key = `[default]\naws_access_key_id = ${user.id}\naws_secret_access_key = ${user.secret}\n`
  const restic = (secrets: string): string[] => [
    'env',
    `AWS_SHARED_CREDENTIALS_FILE=${secrets}/s3-key`,
    'restic',
    `--repo=s3:${s3}/etcd/restic`,
    `--password-file=${secrets}/restic-password`,
  ]
  await hostOutput('node3', `mkdir /root/s; printf '${key}' >/root/s/s3-key; echo ${password} >/root/s/restic-password`)
  await hostOutput('node3', [...restic('/root/s'), 'init'].join(' '))
  const files = { 's3-key': key, 'restic-password': password }
  const file = await copied([...restic('{secrets}'), 'backup', '{file}'], files, [user.secret, password])
  const dump = [...restic('/etc/etcd-backup/secrets'), 'dump', 'latest', file].join(' ')
  expect(await sumOf(dump)).toBe(await sumOf(`cat ${file}`))
})

test('age encrypts the copies that rsync sends over SSH to a user who can only write', async () => {
  const key = ed25519Pair('etcd-backup')
  const recipient = await hostOutput('node3', 'age-keygen -o /root/age.key 2>/dev/null; age-keygen -y /root/age.key')
  await hostOutput(
    'node3',
    `useradd -m copies; cd /home/copies; mkdir .ssh etcd; cat >.ssh/authorized_keys; chown -R copies: .`,
    `restrict,command="rrsync -wo -no-del /home/copies/etcd" ${key.public}\n`,
  )
  const known = await hostOutput('node3', 'cat /etc/ssh/ssh_host_ed25519_key.pub')
  const { address } = labHost('node3')
  const script = `set -eu
age --encrypt --recipients-file "$1/recipients" --output "$HOME/$3.age" "$2"
trap 'rm "$HOME/$3.age"' EXIT
rsync -e "ssh -i $1/id_ed25519 -o UserKnownHostsFile=$1/known_hosts" "$HOME/$3.age" copies@${address}:
`
  const files = {
    'copy.sh': script,
    recipients: recipient,
    id_ed25519: key.private,
    known_hosts: `${address} ${known}`,
  }
  const file = await copied(['sh', '{secrets}/copy.sh', '{secrets}', '{file}', '{name}'], files, [
    key.private.split('\n')[3] ?? '',
  ])
  const copy = `/home/copies/etcd/test-${file.split('/').at(-1)}.age`
  const sum = (await hostOutput('node3', `age --decrypt -i /root/age.key ${copy} | sha256sum`)).split(' ')[0]
  expect(sum).toBe(await sumOf(`cat ${file}`))
  expect(await hostOutput('node1', 'ls /var/cache/etcd-backup')).not.toMatch(/age/)
})
