import * as z from 'zod'

import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { cleanLine } from '#ui/text.ts'

/** The line before the data. */
export interface SnapshotHeader {
  sizeBytes: number
  /** The revision, if a tool on the host can read it. From etcd 3.6 on, only etcdutl can. */
  revision: number | undefined
  /** The answer of that tool if it has failed. */
  notRead?: string
}

export interface SnapshotRequest {
  cluster: Cluster
  node: Node
  /** The size of the member's database. */
  sizeBytes: number
  /** Part of the directory's name on the host, to find it again. */
  token: string
  /** The snapshot stays on the host, instead of being printed. */
  stays?: true
}

export function saveScript({ cluster, node, sizeBytes, token, stays }: SnapshotRequest): Script {
  const at = layoutOf(cluster)
  const neededKiB = Math.ceil(sizeBytes / 1024) + spareKiB
  const numbers = [neededKiB, Math.ceil(saveTimeoutMs(sizeBytes) / 1000), sizeBytes].map(String)
  return {
    text: save,
    args: [...memberAccess(cluster, node), at.etcdutl, at.stateDir, token, ...numbers, stays ? expire : ''],
  }
}

/** The time for etcd to write the snapshot on its host. Its tool gets the same again to read it. */
export function saveTimeoutMs(sizeBytes: number): number {
  return 60_000 + timeForSize(sizeBytes)
}

export function findKeptScript(cluster: Cluster, token: string): Script {
  return { text: findKept, args: [layoutOf(cluster).stateDir, token] }
}

export function removeScript(cluster: Cluster, token: string): Script {
  return { text: remove, args: [layoutOf(cluster).stateDir, token] }
}

/** Leaves some free space on the disk of the host. */
const spareKiB = 64 * 1024

/** The host names the directory of a kept snapshot, but may only choose between the two places of save.sh. */
export function isKeptFolder(cluster: Cluster, token: string, folder: string): boolean {
  return [layoutOf(cluster).stateDir, '/var/tmp'].some((parent) => folder === `${parent}/snapshot.kept.${token}`)
}

export function parseHeader(line: string): SnapshotHeader | undefined {
  const [, size, json = ''] = /^snapshot (\d{1,15})(?: (.*))?$/.exec(line) ?? []
  if (size === undefined) return undefined
  if (json.startsWith('failed ')) return { sizeBytes: Number(size), revision: undefined, notRead: cleanLine(json, 600) }
  const status = statusSchema.safeParse(asJson(json)).data
  return { sizeBytes: Number(size), revision: status?.revision }
}

const statusSchema = z.object({ revision: z.int().nonnegative() })

function asJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const save = shellFile(import.meta.url, './save.sh')

const expire = shellFile(import.meta.url, './expire.sh')

const findKept = shellFile(import.meta.url, './find-kept.sh')

const remove = shellFile(import.meta.url, './remove.sh')
