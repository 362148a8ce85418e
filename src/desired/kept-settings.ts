import { envValues } from '#etcd/settings/env-file.ts'
import { envFileLine } from '#etcd/settings/settings.ts'
import type { NodeName } from '#inventory/model.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { bytesContent, type DesiredFile } from './file.ts'
import type { DesiredMember } from './state.ts'

/**
 * Gives each member the unit and the settings that its host has, whatever the inventory and `pki/` say. Only the
 * variables in `except` get their desired values.
 */
export function withKeptSettings(
  members: ReadonlyMap<NodeName, DesiredMember>,
  observed: ObservedState,
  except: readonly string[],
): ReadonlyMap<NodeName, DesiredMember> {
  return new Map(
    [...members].map(([name, member]) => [name, withHostSettings(member, reached(observed, name), except)]),
  )
}

function withHostSettings(
  member: DesiredMember,
  hostState: ReachedHost | undefined,
  except: readonly string[],
): DesiredMember {
  const [written, unit] = [member.env, member.unit].map(({ path }) => hostState?.files.get(path)?.text)
  if (written === undefined) return member
  const text = written.replaceAll(/^(\w+)=.*$/gm, (line, name: string) =>
    except.includes(name) ? envFileLine(name, member.environment[name] ?? '') : line,
  )
  const env = withText(member.env, text)
  return { ...member, env, envOnceFormed: env, unit: withText(member.unit, unit), environment: envValues(text) }
}

function withText(file: DesiredFile, text: string | undefined): DesiredFile {
  return text === undefined ? file : { ...file, content: bytesContent(Buffer.from(text)) }
}
