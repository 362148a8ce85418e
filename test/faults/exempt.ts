const looks = 'it changes nothing'

/** Commands that need no test with faults, and the reason for each. */
export const exempt: Readonly<Record<string, string>> = {
  plan: looks,
  status: looks,
  inventory: looks,
  monitoring: 'it works in pki/ alone, as certs issue does, and writes files elsewhere',
  endpoints: looks,
  completion: looks,
  logs: looks,
  history: looks,
  'member list': looks,
  'certs list': looks,
  'auth list': looks,
  'auth disable': 'it sends one request, which etcd applies whole or not at all',
  'auth rotate-key': 'it writes one file in pki/, and then runs the same stage as auth enable',
  'snapshot status': looks,
  'snapshot save': 'it changes no host, and its file appears whole or not at all',
  'snapshot test': 'it changes no member, and the next test removes what a killed one has left',
  'backup list': looks,
  'backup fetch': 'it changes no host, and its file appears whole or not at all',
  init: 'it works before there is a cluster, and writes one file',
  'certs issue': 'it works in pki/ alone, whose writers are killed in test/unit/pki/crash.test.ts',
  'certs request': 'it reads the hosts, and works in pki/ alone, as certs issue does',
  'certs accept': 'it works in pki/ alone, as certs issue does',
  'certs export': 'it reads pki/, and writes files elsewhere',
  'certs import-ca': 'it works in pki/ alone, as certs issue does',
}
