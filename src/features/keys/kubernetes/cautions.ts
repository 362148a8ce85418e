// What the user must do in Kubernetes after a restore.
import { firstOf } from '../selection.ts'
import { itemText, type Item } from './items.ts'
import { printableName } from './label.ts'
import { pluralOf } from './layout.ts'
import { isRoutine } from './links.ts'
import { isWorkload } from './order.ts'

/**
 * Lists the objects whose owners all get another UID, and the commands that replace these objects. The garbage
 * collector does not notice a changed UID, so their Pods keep running beside the new ones.
 */
export function disownedLines(replacedUids: ReadonlySet<string>, staying: readonly Item[]): string[] {
  const disowned = staying.filter(
    ({ object }) => object?.owners.length && object.owners.every(({ uid }) => replacedUids.has(uid)),
  )
  if (disowned.length === 0) return []
  const replaceable = disowned.filter(
    (item) => isRoutine(item) && [item.namespace ?? '', item.name, pluralOf(item.resource)].every(isName),
  )
  const commands = [...Map.groupBy(replaceable, ({ namespace }) => namespace)].map(
    ([namespace, items]) =>
      `kubectl delete -n ${namespace} ${items.map(({ resource, name }) => `${pluralOf(resource)}/${name}`).join(' ')}`,
  )
  return [
    `the owner of these objects gets its old UID, so they lose it, and Kubernetes may delete them at any time: ${firstOf(disowned.map(itemText), 10).join(', ')}`,
    ...commands.map((command) => `after the restore, let the old owners replace them: ${command}`),
  ]
}

/** Warns of Pods that the kubelet may have stopped. `cancelled` has the objects whose deletion the restore cancels. */
export function stoppedPods(cancelled: readonly Item[]): string[] {
  return cancelled
    .filter(({ object }) => object?.node)
    .map(
      (pod) =>
        `the kubelet may have stopped the ${itemText(pod)} already; if so, delete the Pod and repeat the restore`,
    )
}

/**
 * Lists the objects that stay marked for deletion (`deletionTimestamp`) in a namespace in which a workload is restored.
 * That workload may be their controller, and finish the deletion. `staying` has the present objects that the restore
 * does not write.
 */
export function stayingMarks(restored: readonly Item[], staying: readonly Item[]): string[] {
  const namespaces = new Set(restored.filter(isWorkload).map(({ namespace }) => namespace))
  const marked = staying.filter(
    (item) => item.object?.markedMs !== undefined && item.resource !== 'pods' && namespaces.has(item.namespace),
  )
  if (marked.length === 0) return []
  const names = firstOf(marked.map(itemText), 10).join(', ')
  return [`these objects stay marked, so a controller that comes back may finish their deletion: ${names}`]
}

/**
 * Lists the admission webhooks that may deadlock, by rejecting the Pod that serves them. `present` has the webhook
 * configurations that are not restored.
 */
export function blockingWebhooks(restored: readonly Item[], present: readonly Item[]): string[] {
  const namespaces = new Set(restored.filter(isWorkload).map(({ namespace }) => namespace))
  return [...restored, ...present].flatMap(({ resource, name, object }) => {
    const webhook = object?.podWebhooks?.find(({ namespace }) => namespaces.has(namespace))
    if (webhook === undefined) return []
    const command = `kubectl edit ${[resource, name].every(isName) ? `${resource}/${name}` : 'NAME'}`
    return `the webhook ${printableName(webhook.name)} rejects new Pods until its own Pod runs, maybe also that one; if so, set its failurePolicy to Ignore meanwhile: ${command}`
  })
}

/** Whether a text from etcd is a valid Kubernetes name, and so safe in a suggested command. */
function isName(text: string): boolean {
  return /^[a-z\d][a-z\d.-]{0,252}$/.test(text)
}
