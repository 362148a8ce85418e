/** Commands that write something and still need no test with faults, and the reason for each. */
export const exempt: Readonly<Record<string, string>> = {
  maintain: 'it runs the stages of rotate-certs and space --reclaim, which are killed under their own names',
  'auth disable': 'it sends one request, which etcd applies whole or not at all',
  'auth rotate-key': 'it writes one file in pki/, and then runs the same stage as auth enable',
  'snapshot save': 'it changes no host, and its file appears whole or not at all',
  'snapshot test': 'it changes no member, and the next test removes what a killed one has left',
  'backup fetch': 'it changes no host, and its file appears whole or not at all',
  init: 'it works before there is a cluster, and writes one file',
  'certs issue': 'it works in pki/ alone, whose writers are killed in test/programs/pki/crash.test.ts',
  'certs request': 'it reads the hosts, and works in pki/ alone, as certs issue does',
  'certs accept': 'it works in pki/ alone, as certs issue does',
  'state fetch': 'it changes no host, and replaces pki/ with a rename',
  'state passphrase':
    'it stores one state, which test/programs/features/state/property.test.ts interrupts at each host',
  'state resolve': 'it stores one state, as state passphrase does',
  'state restore': 'it writes pki/ as state fetch does, and then runs snapshot restore',
  'certs export': 'it reads pki/, and writes files elsewhere',
  'certs import-ca': 'it works in pki/ alone, as certs issue does',
}
