import {
  answerOf,
  definePlaybook,
  errorOn,
  reachedHosts,
  stage,
  warningOn,
  withAnswer,
  type Change,
  type DesiredState,
  type ObservedState,
  type ReachedHost,
  type Step,
} from 'etcd-deploy'

// Formats an empty disk or logical volume with XFS on all hosts, and mounts it for etcd's data.
// Set these two values, then run it before the first `up`: etcd-deploy run ./data-disk.ts
const device = '/dev/vg_system/lv_etcd'
const directory = '/data/etcd'

/** By this label, a later run recognises the file system that this playbook has created. */
const label = 'etcd-data'

/** Prints lines of `NAME=VALUE`. wipefs without `--all` only lists signatures: file systems, partition tables, LVM, RAID, LUKS. */
const probe = {
  name: 'data-disk',
  script: {
    text: `
[ -b "$1" ] && signatures=$(wipefs --noheadings --output TYPE "$1") || exit 0
echo readable=yes
echo signatures=$signatures
echo "label=$(blkid -p -o value -s LABEL "$1")"
echo "uuid=$(blkid -p -o value -s UUID "$1")"
echo "mkfs=$(command -v mkfs.xfs)"
echo "fstab=$(findmnt --fstab --noheadings --output SOURCE --mountpoint "$2")"
echo "files=$(ls -Aq "$2" 2>/dev/null | head -n 1)"
if mountpoint -q "$2"; then
  if [ "$(mountpoint -d "$2")" = "$(mountpoint -x "$1")" ]; then echo mounted=device; else echo mounted=other; fi
else
  echo "elsewhere=$(findmnt --noheadings --first-only --output TARGET --source "$1")"
fi
`,
    args: [device, directory],
  },
}

type Fact = 'readable' | 'signatures' | 'label' | 'uuid' | 'mkfs' | 'fstab' | 'files' | 'mounted' | 'elsewhere'
type Disk = Partial<Record<Fact, string>>

function diskOf(on: ReachedHost): Disk {
  const lines = (answerOf(on, probe.name)?.stdout ?? '').matchAll(/^(\w+)=(.+)$/gm)
  return Object.fromEntries([...lines].map(([, name = '', value = '']) => [name, value]))
}

/** Exit code 3 means: refused to protect data. */
function refusal(message: string, next: string) {
  return { message, next, exitCode: 3 as const }
}

function obstacleOf(disk: Disk): Parameters<typeof errorOn>[1] | undefined {
  if (disk.readable === undefined)
    return {
      message: `${device} is not a readable block device`,
      next: 'find the disk with lsblk, and set `device` in the playbook',
    }
  if (disk.mounted === 'device' && disk.fstab !== undefined) return undefined
  if (disk.signatures !== undefined && (disk.signatures !== 'xfs' || disk.label !== label))
    return refusal(
      `${device} is not empty: it has the signature ${disk.signatures}`,
      `use another device; to see what this one holds: lsblk -f ${device}`,
    )
  if (disk.elsewhere !== undefined) return refusal(`${device} is mounted at ${disk.elsewhere}`, 'use another device')
  if (disk.mounted === 'other')
    return refusal(`another file system is mounted at ${directory}`, 'use another directory')
  if (disk.mounted === undefined && disk.files !== undefined)
    return refusal(`${directory} is not empty, and the disk would hide its files`, 'use another directory')
  if (disk.fstab !== undefined && disk.fstab !== `UUID=${disk.uuid}`)
    return refusal(`/etc/fstab mounts ${disk.fstab} at ${directory}`, 'if that disk is gone, delete its line')
  if (disk.signatures === undefined && disk.mkfs === undefined)
    return { message: 'mkfs.xfs is not installed', next: 'install it: apt install xfsprogs, dnf install xfsprogs' }
  return undefined
}

/** The script checks again, because the device may have changed since the probe. */
const format = `
signatures=$(wipefs --noheadings "$1")
[ -z "$signatures" ] || { echo "$1 is not empty: $signatures" >&2; exit 1; }
mkfs.xfs -q -L "$3" "$1"
`

/** Names of devices can change at boot. With `nofail`, the host boots without the disk, but etcd's unit still requires it. */
const addToFstab = `
uuid=$(blkid -p -o value -s UUID "$1")
[ -z "$(tail -c 1 /etc/fstab)" ] || echo >>/etc/fstab
echo "UUID=\${uuid:?} $2 xfs noatime,nofail 0 0" >>/etc/fstab
sync -f /etc/fstab
`

const mount = '(umask 022; mkdir -p "$2"); mount "$2"; systemctl daemon-reload'

function nextAction(disk: Disk): { what: string; why: string; text: string; result: string } | undefined {
  if (obstacleOf(disk) !== undefined) return undefined
  if (disk.signatures === undefined)
    return {
      what: `format ${device} with XFS`,
      why: 'it has no signature',
      text: format,
      result: `signatures=xfs\nlabel=${label}\nuuid=new`,
    }
  if (disk.fstab === undefined)
    return {
      what: `add ${directory} to /etc/fstab`,
      why: 'missing',
      text: addToFstab,
      result: `fstab=UUID=${disk.uuid}`,
    }
  if (disk.mounted === undefined)
    return { what: `mount ${directory}`, why: 'not mounted', text: mount, result: 'mounted=device' }
  return undefined
}

const dataDisk: Step<DesiredState, ObservedState> = {
  name: 'data disk',
  probe,
  next: (_, observed) =>
    reachedHosts(observed).flatMap(([host, on]): Change<ObservedState>[] => {
      const action = nextAction(diskOf(on))
      if (action === undefined) return []
      const { what, why, text, result } = action
      const answer = `${answerOf(on, probe.name)?.stdout}\n${result}`
      const script = { text, args: [device, directory, label] }
      return [
        {
          host,
          what,
          why,
          script,
          timeoutMs: 600_000,
          predict: (before) => withAnswer(before, host, probe.name, answer),
        },
      ]
    }),
}

export default definePlaybook({
  name: 'data-disk',
  about: 'hosts',
  check: (_, observed) =>
    reachedHosts(observed).flatMap(([host, on]) => {
      const obstacle = obstacleOf(diskOf(on))
      if (obstacle !== undefined) return [errorOn(host, obstacle)]
      // `space` has an entry for each directory that the inventory gives to this member.
      if ([...on.space.keys()].some((path) => `${path}/`.startsWith(`${directory}/`))) return []
      return [
        warningOn(host, {
          message: `etcd will not use ${directory}`,
          next: `set it in the inventory: paths: { data: '${directory}' }`,
        }),
      ]
    }),
  stages: [stage('the data disk is mounted', [dataDisk])],
})
