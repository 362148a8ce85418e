import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'

/** The finding about a host for which volatile-journal.sh succeeds, as on RHEL by default. */
export function volatileJournal(host: NodeName): { code: 'log-volatile'; message: string; next: string[] } {
  return {
    code: 'log-volatile',
    message: "systemd's journal is not stored on disk, so a reboot or a crash of the host deletes the logs",
    next: [`store it on disk: ${suggest`exec --sudo --on ${host} -- sh -c ${persist}`}`],
  }
}

/** Since systemd 219, services keep their connection to journald during its restart, so etcd keeps running. */
const persist = [
  'mkdir -p /etc/systemd/journald.conf.d',
  'printf "[Journal]\\nStorage=persistent\\n" >/etc/systemd/journald.conf.d/persistent.conf',
  'systemctl restart systemd-journald',
  'journalctl --flush',
].join(' && ')
