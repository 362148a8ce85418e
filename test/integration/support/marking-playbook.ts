/** The text of a playbook that creates `/run/marked` on each host. */
export const markingPlaybook = `import { answerOf, definePlaybook, reachedHosts, stage, withAnswer } from 'etcd-deploy'

const probe = { name: 'mark', script: { text: '[ ! -e /run/marked ] || echo marked' } }
const change = (host) => ({
  host,
  what: 'mark the host',
  why: 'it has no mark',
  script: { text: 'touch /run/marked' },
  timeoutMs: 30_000,
  predict: (before) => withAnswer(before, host, 'mark', 'marked\\n'),
})
const next = (_, observed) => reachedHosts(observed).flatMap(([host, on]) => (answerOf(on, 'mark')?.stdout ? [] : [change(host)]))

export default definePlaybook({ name: 'mark', about: 'hosts', stages: [stage('mark', [{ name: 'mark', probe, next }])] })
`
