import { expect, test } from 'vitest'

import {
  nightlyRun,
  remedyFor,
  suggestionsOfText,
  type Answer,
  type Remedy,
  type Situation,
} from '../../life/advice.ts'
import { commandOf } from '../../life/commands.ts'

const update = ['state', 'fetch', '--update-inventory']
const outdated = { codes: ['input-needed', 'inventory-outdated'], text: '--yes', hasOldInventory: true }
const harmful = [['down'], ['upgrade', '--abort'], ['up', '--allow-old-password'], ['member', 'add', 'NODE'], ['logs']]

test.each<[string, Partial<Answer & Situation>, Remedy | undefined]>([
  ['gets a secret that is named', { text: 'KEY is not set', wrongSecrets: ['KEY'] }, 'get the secrets'],
  ['does not guess that a secret is wrong', { wrongSecrets: ['KEY'] }, undefined],
  ['updates an old file before any yes', { ...outdated, suggestions: [['up'], update] }, update],
  ['pulls a file that cannot be updated', outdated, 'pull the inventory'],
  ['answers a question', { codes: ['input-needed'], text: '--yes answers it' }, 'answer yes'],
  ['accepts no downtime', { codes: ['input-needed'], text: '--allow-downtime answers it' }, undefined],
  ['skips advice that gives up or only reads', { suggestions: [...harmful, ['start']] }, ['start']],
  ['installs no timer on this machine', { suggestions: [['maintain', '--install']] }, nightlyRun],
  ['prefers new advice', { suggestions: [['up'], ['start']], followed: [['up']] }, ['start']],
  ['does not go in circles', { suggestions: [['restart'], ['up']], followed: [['up'], ['up'], ['up']] }, undefined],
])('the user %s', (_, facts, remedy) => {
  const answer = { isDone: false, codes: [], suggestions: [], text: '', ...facts }
  const situation = { pending: [['restart']], followed: [], wrongSecrets: [], hasOldInventory: false, ...facts }
  expect(remedyFor(answer, situation)).toEqual(remedy)
})

test.each([
  ['rotate-certs --yes --ca', 'rotate-certs --ca'],
  ['exec -- true --rolling', 'exec'],
  ['member add node4', 'member add'],
])('%s counts for %s', (line, name) => {
  expect(commandOf(line.split(' '))).toBe(name)
})

test('the user reads the advice of an error in plain text, but not that of a warning', () => {
  const lines = [
    'warning: its disk is slow',
    '    for the cause: etcd-deploy diagnose',
    '✖ this controller cannot get certificates',
    '    next      get it from your repository',
    '              or update inventory.ts: etcd-deploy state fetch --update-inventory',
  ]
  expect(suggestionsOfText(lines.join('\n'))).toEqual([update])
})
