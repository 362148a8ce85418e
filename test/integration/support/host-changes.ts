import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import type { Run } from '../../instruments/run-cli.ts'

/** What somebody does to the host of a running member, after which its next start would fail, or lose writes. */
export interface HarmfulChange {
  name: string
  script: string
  /** `status --json` must match this. */
  finding: RegExp
  /** Selects the repair among the commands that a refused stop suggests. */
  repair: RegExp
  /** Removes what the repair leaves. */
  cleanUp?: string
}

const freeId = (file: string): string => `id=2400; while cut -d: -f3 ${file} | grep -qx $id; do id=$((id + 1)); done`

export const harmfulChanges: readonly HarmfulChange[] = [
  {
    name: 'a copy is mounted over the data',
    script: 'mkdir /var/ssd; cp -a /var/lib/etcd/. /var/ssd/; mount --bind /var/ssd /var/lib/etcd',
    finding: /"data-replaced"/,
    repair: /^exec .* umount /,
    cleanUp: 'rm -r /var/ssd',
  },
  {
    name: 'the data is moved away and copied back',
    script: 'cd /var/lib/etcd; mv member member.moved; cp -a member.moved member',
    finding: /"data-replaced"/,
    repair: /^member replace /,
    cleanUp: 'rm -r /var/lib/etcd/member.moved',
  },
  {
    name: 'the group gets another ID',
    script: `${freeId('/etc/group')}; groupmod -g $id etcd; chgrp -R etcd /var/lib/etcd`,
    finding: /its group now has the ID 24/,
    repair: /^up\b/,
  },
  {
    // usermod refuses a user with a process, but a directory service does not ask.
    name: 'the user gets another ID',
    script: `${freeId('/etc/passwd')}; sed -i "s/^etcd:x:[0-9]*:/etcd:x:$id:/" /etc/passwd`,
    finding: /its user now has the ID 24/,
    repair: /^up\b/,
  },
  { name: 'the account is deleted', script: 'userdel --force etcd', finding: /user etcd missing/, repair: /^up\b/ },
  {
    name: 'a directory above the program is closed',
    script: 'chmod 750 /opt',
    finding: /cannot enter \/opt"/,
    repair: /^exec .* chmod /,
    cleanUp: 'chmod 755 /opt',
  },
  {
    name: 'the program loses its permissions',
    script: 'chmod 744 /opt/etcd/bin/etcd',
    finding: /cannot run \/opt\/etcd\/bin\/etcd/,
    repair: /^exec .* chmod /,
  },
  { name: 'the program is deleted', script: 'rm /opt/etcd/bin/etcd', finding: /bin\/etcd missing/, repair: /^up\b/ },
  { name: 'the settings are deleted', script: 'rm /etc/etcd/etcd.env', finding: /etcd\.env missing/, repair: /^up\b/ },
  {
    name: 'the file with the CA is closed',
    script: 'chmod 600 /etc/etcd/tls/client-ca.crt',
    finding: /client-ca\.crt mode 0600/,
    repair: /^up\b/,
  },
  {
    name: 'the database is write-protected',
    script: 'chmod 400 /var/lib/etcd/member/snap/db',
    finding: /cannot write \/var\/lib\/etcd\/member\/snap\/db/,
    repair: /^exec .*chmod -R/,
  },
]

/** Returns the commands that the refusal of a stop suggests as this change's repair. */
export function repairsIn({ stdout }: Pick<Run, 'stdout'>, { repair }: Pick<HarmfulChange, 'repair'>): string[][] {
  const suggested = new Map(suggestionsOf(stdout).map((args) => [args.join(' '), args]))
  return [...suggested].flatMap(([line, args]) => (repair.test(line) ? [args] : []))
}
