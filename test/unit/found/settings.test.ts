import { expect, test } from 'vitest'

import { resolveProcessSettings } from '#found/settings.ts'

interface Given {
  arguments?: string[]
  environment?: string[]
  config?: string
}

test.each<[string, Given, Record<string, string>]>([
  [
    'flags in all forms that Go accepts',
    { arguments: ['--name=a', '-data-dir', '/data', '--client-cert-auth', '--enable-v2=T'] },
    { name: 'a', 'data-dir': '/data', 'client-cert-auth': 'true', 'enable-v2': 'true' },
  ],
  [
    'flags win over variables',
    { arguments: ['--name', 'a'], environment: ['ETCD_NAME=b', 'ETCD_METRICS=basic'] },
    { name: 'a', metrics: 'basic' },
  ],
  ['an empty value resets a variable', { environment: ['ETCD_NAME=a', 'ETCD_NAME='] }, {}],
  [
    'switches as kubespray writes them',
    { environment: ['ETCD_PEER_CLIENT_CERT_AUTH=True', 'ETCD_CLIENT_CERT_AUTH=False'] },
    { 'peer-client-cert-auth': 'true', 'client-cert-auth': 'false' },
  ],
  ['empty variables are not set', { environment: ['ETCD_DISCOVERY='] }, {}],
  [
    'a file makes etcd ignore flags and variables',
    {
      arguments: ['--name=a'],
      environment: ['ETCD_METRICS=basic'],
      config:
        'name: c\nclient-transport-security:\n  cert-file: /c.pem\npeer-transport-security: { cert-file: /p.pem }\n',
    },
    { name: 'c', 'cert-file': '/c.pem', 'peer-cert-file': '/p.pem' },
  ],
])('%s', async (_, given, settings) => {
  const { arguments: words = [], environment = [], config } = given
  expect(await resolveProcessSettings({ arguments: words, environment, config, version: '3.5.21' })).toEqual(settings)
})
