import { suggest } from '#base/suggest.ts'

export function linkAdvice(): string {
  return `repair the links between the members: ${suggest`diagnose`} looks for the cause`
}
