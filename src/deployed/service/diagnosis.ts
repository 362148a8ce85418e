import { dirname } from 'node:path/posix'

import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { replacedMessage } from './replaced-check.ts'
import { missingDataMessage } from './unit.ts'

/** Why a member has failed to start, and what the user can do about it. */
export interface Diagnosis {
  /** The code of the error, for the common causes. */
  code?: string | undefined
  reason: string
  next: string
}

/**
 * Finds the cause of a failed start in the log of etcd and systemd. The result is only shown to the user, and no
 * decision may depend on it, as the wording of logs changes with each release. Remove the lines about clients from the
 * log first, with `withoutClients`.
 */
export function diagnoseFailedStart(journal: string, member: FailedMember): Diagnosis | undefined {
  const logged = knownCauses.find(({ pattern }) => pattern.test(journal))
  // If the user created the missing directory, the member might start as an empty one.
  const knownCause = logged?.pattern === missingDirectory && member.hasLostData === true ? missingData : logged
  if (knownCause === undefined) return undefined
  const { pattern, code, reason, next } = knownCause
  return { code, reason, next: typeof next === 'string' ? next : next(member, pattern.exec(journal) ?? []) }
}

/**
 * Returns the shell command that adds a rule to fapolicyd, so that the programs in `bin` may run. The rule allows the
 * whole directory, because trust in single files can end with the next upgrade. It has the number 80, because
 * fapolicyd's rules that deny begin at 90.
 */
export function allowInFapolicyd(bin: string): string {
  return `echo 'allow perm=any all : dir=${bin}/' >>/etc/fapolicyd/rules.d/80-etcd.rules && fagenrules && systemctl restart fapolicyd`
}

/** The facts about the member on which the advice depends. */
export interface FailedMember {
  name: string
  /** The other members have quorum without it, so that it can be removed and added again. Undefined if unknown. */
  canBeReplaced: boolean | undefined
  /** The member is being added, so its data is a new copy. */
  isNew?: boolean
  /** etcd lists the member, but its host lacks its data. */
  hasLostData?: boolean
}

interface KnownCause {
  pattern: RegExp
  code?: string
  reason: string
  /** `match`: the part of the log that the pattern has found, then its groups. */
  next: string | ((member: FailedMember, match: readonly string[]) => string)
}

/**
 * Advises `member replace` only if the other members have quorum. Otherwise this member's data may be the best copy.
 */
function replacementAdvice({ name, canBeReplaced, isNew }: FailedMember): string {
  if (isNew === true && canBeReplaced === true) return 'check the disk of its host (`dmesg`), as this member is new'
  const replace = `let it copy the data of the others: ${suggest`member replace ${name}`}`
  const recover = `If they cannot be repaired, form a new cluster with the data that is left: ${suggest`recover`}`
  if (canBeReplaced === undefined)
    return `see with ${suggest`status`} whether the others have a quorum. If so, ${replace}. If not, keep its data. ${recover}`
  return canBeReplaced ? replace : `keep its data, as the others have no quorum. ${recover}`
}

/**
 * The advice if a member cannot reach its peers. For a new member it suspects the MTU, as the preflight has just
 * checked the ports, but only with small packets.
 */
function peerLinkAdvice({ isNew }: FailedMember): string {
  const mtu = `the network may drop large packets: compare the MTU of the hosts and of the way between them; ${suggest`diagnose`} looks for other causes`
  if (isNew === true) return mtu
  return `check that the peer port is open between all members, in both directions, and that the other members have started. If so, ${mtu}`
}

const missingData: KnownCause = {
  pattern: new RegExp(missingDataMessage),
  code: 'data-missing',
  reason: 'the member was ready before, but its data is gone',
  next: (member) => `mount the missing file system. If the data is lost, ${replacementAdvice(member)}`,
}

const missingDirectory = /status=226\/NAMESPACE/

/** The first match wins, so the general patterns come last. */
const knownCauses: KnownCause[] = [
  missingData,
  {
    pattern: new RegExp(replacedMessage),
    code: 'cluster-replaced',
    reason: 'it refuses to start, because a restore has replaced its cluster',
    next: () =>
      `use the inventory and pki/ with which the cluster was restored: ${suggest`status`} then says how to clean this host up`,
  },
  {
    // The old process keeps its ports, so each later start fails as if another program had them.
    pattern: /Processes still around after (?:final )?SIGKILL/,
    code: 'disk-hangs',
    reason: 'its previous process could not be killed, which happens while etcd waits for its disk',
    next: () => `see whether it still does: ${suggest`status`}`,
  },
  {
    pattern: /oom-kill|killed by the OOM killer/,
    code: 'out-of-memory',
    reason: 'the kernel killed etcd, because the host had no free memory',
    next: 'stop other programs on the host, or give it more memory: etcd needs more than the size of its database',
  },
  {
    pattern: missingDirectory,
    reason: 'a directory in its unit does not exist',
    next: 'the journal names it: create it, or correct service.dropIn in the inventory',
  },
  {
    pattern: /status=217\/USER/,
    reason: 'the user of its service does not exist on the host',
    next: ({ name }) => `create it: ${suggest`up --on ${name}`}`,
  },
  {
    pattern: /Failed (?:to execute|at step EXEC spawning) (\/[\w/.+@-]+): Operation not permitted/,
    reason: 'a security policy of the host does not let etcd run',
    next: (_, [, path = '']) => `if the host runs fapolicyd, as root: ${allowInFapolicyd(dirname(path))}`,
  },
  {
    pattern: /Failed (?:to locate executable|at step EXEC spawning) (\S+): Permission denied/,
    reason: 'systemd may not run the program of etcd',
    next: (_, [, path]) =>
      `see whether its file system is mounted noexec (findmnt -T ${path}): then set paths.bin. With SELinux, run on the host: restorecon -v ${path}`,
  },
  {
    pattern: /\\?"([\da-f.:]+)\\?" does not match any of DNSNames/,
    reason: 'a member connects to its peers from an address that its certificate does not name',
    next: (_, [, address]) =>
      `find the member with the address ${address} (it may be that of a router), add '${address}' to its \`sans\` in the inventory, then: ${suggest`up`}`,
  },
  {
    pattern: /Failed to locate executable|status=203\/EXEC[^]*No such file or directory/,
    reason: 'etcd is not installed on the host',
    next: ({ name }) => `install it: ${suggest`up --on ${name}`}`,
  },
  {
    pattern: /mlock error/,
    reason: 'etcd may not lock its memory',
    next: ({ name }) =>
      `write the unit with the limit that memory-mlock needs: ${suggest`up --on ${name}`}. If that does not help, the host does not allow it, for example in a container: remove memory-mlock from \`settings\``,
  },
  {
    pattern:
      /Page expected to be|page \d+ already freed|failed to get all reachable pages|invalid database|checksum error|file size too small|crc mismatch|unexpected fault address/,
    code: 'data-damaged',
    reason: 'its data is damaged',
    next: replacementAdvice,
  },
  {
    pattern: /tocommit\(\d+\) is out of range/,
    code: 'data-damaged',
    reason: 'its data is too old, for example from a backup or a snapshot of its virtual machine',
    next: replacementAdvice,
  },
  {
    pattern: /failed to (find|recover).*(database snapshot|backend)|database snapshot file/i,
    code: 'data-damaged',
    reason: 'a part of its data is missing',
    next: replacementAdvice,
  },
  {
    pattern: /found data inconsistency with peers/,
    reason: 'its data differs from that of other members',
    next: (member) =>
      `compare the members: ${suggest`status --deep`}. If the others agree, ${replacementAdvice(member)}`,
  },
  {
    pattern: /has been permanently removed from the cluster/,
    reason: 'etcd has removed this member from the cluster',
    next: ({ name }) => `if it must be a member again: ${suggest`member add ${name}`}`,
  },
  {
    pattern: /certificate serial .* revoked|serial number .* revoked/i,
    reason: 'the certificate of a member is revoked',
    next: () => `issue new certificates: ${suggest`rotate-certs`}`,
  },
  {
    pattern: /is not permitted by any constraint/,
    reason: 'the CA does not allow a name in the certificates of members',
    next: () => `if a change of the CA is in progress, go back: ${suggest`rotate-certs --ca --abort`}`,
  },
  {
    pattern: /proxyconnect tcp/,
    reason: 'etcd connects to its peers through an HTTP proxy',
    next: () =>
      `${suggest`up`}, then ${suggest`restart`}: the new unit removes the proxy for etcd. HTTP_PROXY and HTTPS_PROXY are set in \`systemctl show-environment\` or in a drop-in of the unit`,
  },
  {
    pattern: /too many open files/,
    code: 'out-of-descriptors',
    reason: 'etcd has run out of file descriptors',
    next: () => `find the client or the limit that causes this: ${suggest`diagnose`}`,
  },
  {
    pattern: /address already in use/,
    code: 'port-in-use',
    reason: 'a port is in use by another program',
    next: 'find it with `ss -ltnp` on the host, and stop it or choose other ports in the inventory',
  },
  {
    pattern: /cannot assign requested address/,
    code: 'address-missing',
    reason: 'the host does not have the address that etcd must listen on',
    next: 'compare `ip address` on the host with the inventory; set peer.listen and client.listen if they differ',
  },
  {
    pattern: /no space left on device/i,
    code: 'disk-full',
    reason: 'the disk is full',
    next: 'free space on the file system of the data directory (`df -h`); if it has space, it lacks inodes (`df -i`)',
  },
  {
    pattern: /(\/\S+): read-only file system/i,
    code: 'disk-read-only',
    reason: 'etcd cannot write, because a file system is read-only for it',
    // findmnt prints nothing for a file that etcd could not create.
    next: (_, [, path = '']) =>
      `see findmnt -T ${dirname(path)} on the host: a file system with "ro" was mounted so, or its disk fails (dmesg). Without "ro", the path is outside the directories that the unit lets etcd write to`,
  },
  {
    pattern: /(?:(\/\S+): )?permission denied/i,
    code: 'permission-denied',
    reason: 'etcd may not read or write one of its files',
    next: (_, [, path]) =>
      `${path === undefined ? 'find the file in the journal' : `see with namei -l ${path} which directory or file the user of etcd may not use, and change its owner`}; ${suggest`up`} corrects the files that it manages`,
  },
  {
    pattern:
      /member count is unequal|cluster ID mismatch|member .* has already been bootstrapped|unmatched member while checking PeerURLs/i,
    code: 'cluster-mismatch',
    reason: "the data is another cluster's, or the cluster has other URLs for this member",
    // Both members log the mismatch, so without a quorum this member may be the one with the original data.
    next: ({ canBeReplaced }) =>
      `compare \`etcdctl member list\` with the inventory; ${canBeReplaced ? 'move data of another cluster away first' : 'keep its data unless the others have a quorum, as they may be the ones that differ'}`,
  },
  {
    pattern: /certificate has expired or is not yet valid|x509: certificate has expired/i,
    code: 'certificate-expired',
    reason: 'a certificate has expired or is not valid yet',
    next: () => `compare the hosts' clocks; renew with ${suggest`rotate-certs`}`,
  },
  {
    pattern:
      /x509: certificate (is valid for|signed by unknown authority)|bad certificate|doesn't contain any IP SANs|private key does not match|failed to verify certificate/i,
    code: 'certificate-mismatch',
    reason: 'a certificate does not match: another CA, another key, or an address that it does not contain',
    next: () => `compare the certificates on the hosts with ${suggest`plan`}; the journal line names the peer`,
  },
  {
    pattern: /clock difference against peer|the clock difference/i,
    code: 'clocks-differ',
    reason: "the hosts' clocks differ",
    next: 'synchronise the clocks (chrony or systemd-timesyncd) on all hosts',
  },
  {
    pattern: /exec format error/i,
    code: 'wrong-architecture',
    reason: 'the binary is for another architecture',
    next: 'check binaries in the inventory for this host’s architecture',
  },
  {
    pattern:
      /error verifying flags|invalid auth options|failed to verify flags|open sink|flag provided but not defined|conflicting environment variable|invalid value .* for (flag|ETCD)|expected value|--\S+ (should|must|is not)|error setting/i,
    code: 'setting-rejected',
    reason: 'etcd does not accept a setting',
    next: 'the journal line names it; correct settings in the inventory',
  },
  {
    pattern: /illegal v2store content/,
    reason: 'its data contains v2 keys',
    next: `delete them with the previous release, as described in ${manual('docs/upgrades.md')}`,
  },
  {
    pattern: /^panic: |"level":"panic"/m,
    reason: 'etcd panicked',
    next: 'the journal shows where; if you changed the release or a setting, go back to the previous one',
  },
  {
    pattern:
      /connection refused|i\/o timeout|no route to host|waiting for .* peers|dial tcp|prober detected unhealthy status|connect: /i,
    code: 'peers-unreachable',
    reason: 'it does not reach its peers, or they do not reach it',
    next: peerLinkAdvice,
  },
]
