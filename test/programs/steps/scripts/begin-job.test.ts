import { test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const beginJob = shellFile(import.meta.url, '../../../../src/steps/scripts/begin-job.sh')

test.for([
  ['LoadState=loaded NeedDaemonReload=no', ''],
  ['LoadState=loaded NeedDaemonReload=yes', 'reloaded\n'],
  ['LoadState=not-found NeedDaemonReload=no', 'reloaded\n'],
  ['LoadState=error NeedDaemonReload=no', 'reloaded\n'],
  ['NeedDaemonReload=no LoadState=bad-setting', 'reloaded\n'],
])('systemd is reloaded before a start unless it has the present unit: %s', async ([shown, stdout], context) => {
  const folder = await temporaryFolder(context.onTestFinished)
  await putPrograms(folder, {
    systemctl: `case $1 in show) printf '%s\\n' ${shown} ;; daemon-reload) echo reloaded ;; esac`,
  })
  const text = `unit=etcd.service\n${beginJob}\nbegin_job start; wait || :`
  context.expect(await runHere({ text, args: [] }, folder)).toMatchObject({ code: 0, stdout })
})
