import type { AdoptJson } from '#features/adoption/report.ts'
import type { AuthJson } from '#features/auth/list.ts'
import type { BackupsJson } from '#features/backups/list.ts'
import type { SavedSnapshotJson } from '#features/backups/snapshot/save.ts'
import type { SnapshotStatusJson } from '#features/backups/snapshot/status.ts'
import type { CertificatesJson } from '#features/certificates/certs/list-json.ts'
import type { CheckJson } from '#features/check/model.ts'
import type { EndpointsJson } from '#features/clients/endpoints/command.ts'
import type { InitJson } from '#features/cluster/init/command.ts'
import type { InventoryJson } from '#features/cluster/inventory/text.ts'
import type { PlanJson } from '#features/cluster/plan-text.ts'
import type { DiagnosisJson } from '#features/diagnose/model.ts'
import type { HistoryJson } from '#features/history/command.ts'
import type { KeysDiffJson } from '#features/keys/diff.ts'
import type { KeyJson } from '#features/keys/get.ts'
import type { KeysLogJson } from '#features/keys/log/text.ts'
import type { KeysRestoredJson } from '#features/keys/restore/apply.ts'
import type { MaintainJson } from '#features/maintain/command.ts'
import type { ScheduleJson } from '#features/maintain/timer/install.ts'
import type { MembersJson } from '#features/members/list.ts'
import type { SpaceJson } from '#features/space/report.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import type { HostLine } from '#ui/host-lines.ts'
import type { ErrorLine, EventLine, WarningLine } from '#ui/json.ts'

/** The types of the lines that `--json` prints. Every key becomes a JSON Schema of that name (json-schemas.ts). */
export interface JsonOutput {
  /** A line of any command without its own schema. */
  events: EventLine
  /** A line of `plan` or `run --dry-run`; the plan itself has the type `plan`. */
  plan: PlanJson | EventLine
  /** A line of `status`. */
  status: ClusterStatus | ErrorLine | WarningLine
  /** A line of `member list`. */
  'member-list': MembersJson | ErrorLine
  /** A line of `auth list`. */
  'auth-list': AuthJson | ErrorLine
  /** A line of `certs list`. */
  'certs-list': CertificatesJson | ErrorLine
  /** A line of `endpoints`. */
  endpoints: EndpointsJson | ErrorLine
  /** A line of `inventory`. */
  inventory: InventoryJson | ErrorLine
  /** A line of `snapshot save`. */
  'snapshot-save': SavedSnapshotJson | ErrorLine
  /** A line of `snapshot status`. */
  'snapshot-status': SnapshotStatusJson | ErrorLine
  /** A line of `check`. */
  check: CheckJson | ErrorLine
  /** A line of `diagnose`. */
  diagnose: DiagnosisJson | ErrorLine
  /** A line of `init`. */
  init: InitJson | ErrorLine
  /** A line of `adopt`. */
  adopt: AdoptJson | ErrorLine
  /** A line of `backup list`. */
  'backup-list': BackupsJson | ErrorLine
  /** A line of `keys log`. */
  'keys-log': KeysLogJson | ErrorLine
  /** A line of `keys diff`. */
  'keys-diff': KeysDiffJson | ErrorLine
  /** A line of `keys get`. */
  'keys-get': KeyJson | ErrorLine
  /** A line of `keys restore`; its result has the type `keys-restored`. */
  'keys-restore': KeysRestoredJson | EventLine
  /** A line of `exec`. */
  exec: HostLine | ErrorLine | WarningLine
  /** A line of `exec --rolling`. */
  'exec-rolling': HostLine | EventLine
  /** A line of `space`; `space --reclaim` prints events. */
  space: SpaceJson | ErrorLine
  /** A line of `maintain`; with `--install`, its only line has the type `schedule`. */
  maintain: MaintainJson | ScheduleJson | EventLine
  /** A line of `history`. */
  history: HistoryJson | ErrorLine
  /** A line of `logs`. */
  logs: HostLine | ErrorLine | WarningLine
}
