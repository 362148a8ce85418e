import * as z from 'zod'

import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { cleanLine } from '#ui/text.ts'

/** The line with which save.sh describes the snapshot: `snapshot SIZE`, then etcd's status as JSON or `failed …`. */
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
  /** The snapshot stays on the host for a download in pieces, instead of being written to stdout. */
  stays?: true
}

/** Returns the script that saves a snapshot on the member's host. */
export function saveScript({ cluster, node, sizeBytes, token, stays }: SnapshotRequest): Script {
  const layout = layoutOf(cluster)
  const neededKiB = Math.ceil(sizeBytes / 1024) + spareKiB
  const numbers = [neededKiB, Math.ceil(saveTimeoutMs(sizeBytes) / 1000), sizeBytes].map(String)
  return {
    text: save,
    // A snapshot that stays gets a second script, which deletes it if nobody fetches it.
    args: [...memberAccess(cluster, node), layout.etcdutl, layout.stateDir, token, ...numbers, stays ? expire : ''],
  }
}

/** The time for etcd to write the snapshot on its host. Its tool gets the same again to read it. */
export function saveTimeoutMs(sizeBytes: number): number {
  return 60_000 + timeForSize(sizeBytes)
}

/**
 * Returns the script that looks for a snapshot that has stayed on the host, and prints its directory, age and header.
 */
export function findKeptScript(cluster: Cluster, token: string): Script {
  return { text: findKept, args: [layoutOf(cluster).stateDir, token] }
}

export function removeScript(cluster: Cluster, token: string): Script {
  return { text: remove, args: [layoutOf(cluster).stateDir, token] }
}

/** Leaves some free space on the disk of the host. */
const spareKiB = 64 * 1024

/** Validates the directory that a host reports for its snapshot: it must be one of the two that save.sh uses. */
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
