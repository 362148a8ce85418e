import { describe, expect, test } from 'vitest'

import { minimal, refusals, resolved, withNode } from './samples.ts'

const node = (parts: Record<string, unknown>) => withNode({ address: '10.0.0.2', ...parts })

describe('unknown keys', () => {
  test.each<[string, unknown, string]>([
    ['at the top level', minimal({ verison: '3.6.18' }), 'verison: unknown key; did you mean version?'],
    ['deep in a node', node({ ssh: { prot: 22 } }), 'nodes.node2.ssh.prot: unknown key; did you mean port?'],
    ['in a node', node({ adress: '10.0.0.9' }), 'nodes.node2.adress: unknown key; did you mean address?'],
    ['in tls', minimal({ tls: { leafdays: 30 } }), 'tls.leafdays: unknown key; did you mean leafDays?'],
    [
      'in a client',
      minimal({ tls: { clients: { a: { cn: 'a', organisation: 'x' } } } }),
      'tls.clients.a.organisation: unknown key; did you mean organization?',
    ],
    [
      'in timeouts',
      minimal({ ssh: { timeouts: { conect: 5 } } }),
      'ssh.timeouts.conect: unknown key; did you mean connect?',
    ],
    [
      'in binaries',
      minimal({ binaries: { miror: 'https://a/{file}' } }),
      'binaries.miror: unknown key; did you mean mirror?',
    ],
    [
      'in the binaries of one architecture',
      minimal({ binaries: { amd64: { foldr: './x' } } }),
      'binaries.amd64.foldr: unknown key; did you mean folder?',
    ],
    [
      'for an architecture',
      minimal({ binaries: { amd46: 'official' } }),
      'binaries.amd46: unknown key; did you mean amd64?',
    ],
    ['in a secret', minimal({ ssh: { password: { evn: 'PW' } } }), 'ssh.password.evn: unknown key; did you mean env?'],
    [
      'in a jump host of a list',
      minimal({ ssh: { jump: [{ host: 'b', usr: 'x' }] } }),
      'ssh.jump[0].usr: unknown key; did you mean user?',
    ],
    [
      'for a key that is valid elsewhere',
      minimal({ data: '/data' }),
      'data: unknown key here; it is valid as nodes.<name>.paths.data, paths.data',
    ],
    [
      'in the source of the CA passphrase',
      minimal({ tls: { pki: { passphrase: { flie: 'p' } } } }),
      'tls.pki.passphrase.flie: unknown key; did you mean file?',
    ],
    ['for the directory of the CA', minimal({ pki: { dir: 'pki' } }), 'pki: unknown key here; it is valid as tls.pki'],
    [
      'with escaped control characters',
      minimal({ 'a\nb': 1 }),
      '["a\\nb"]: unknown key; valid keys are cluster, version, nodes, leaderZone, ssh, binaries, settings, metricsPort, tls, paths, service, backup, auth, state',
    ],
    [
      'for the concurrency of one node',
      node({ ssh: { concurrency: 3 } }),
      'nodes.node2.ssh.concurrency: it applies to all hosts: set ssh.concurrency',
    ],
    [
      'for sudo on a jump host',
      minimal({ ssh: { jump: { host: 'b', sudo: true } } }),
      'ssh.jump.sudo: a jump host only forwards connections: set this key for the host behind it',
    ],
  ])('are reported %s', (_, raw, message) => {
    expect(refusals(raw)).toEqual([message])
  })
})

describe('invalid values', () => {
  test.each<[string, unknown, string]>([
    [
      'a number instead of the inventory',
      7,
      "the inventory: is a number; write a record in braces, for example { cluster: 'prod', version: '3.6.18', nodes: { node1: { address: '10.0.0.1' } } }",
    ],
    [
      'null instead of the inventory',
      null,
      "the inventory: is null; write a record in braces, for example { cluster: 'prod', version: '3.6.18', nodes: { node1: { address: '10.0.0.1' } } }",
    ],
    ['an empty record of nodes', minimal({ nodes: {} }), 'nodes: is empty: a cluster has at least one member'],
    [
      'a list of nodes',
      minimal({ nodes: ['10.0.0.1'] }),
      "nodes: is a list in brackets; write a record in braces, for example { node1: { address: '10.0.0.1' } }",
    ],
    [
      'a text instead of a node',
      withNode('10.0.0.2'),
      "nodes.node2: is text in quotes; write a record in braces, for example { address: '10.0.0.1' }",
    ],
    [
      'hundreds of nodes, without a look at each',
      minimal({ nodes: Object.fromEntries(Array.from({ length: 200 }, (_, n) => [`n${n}`, { adress: 'x' }])) }),
      'nodes: lists 200 nodes, but etcd is not made for so many members: every write waits for more than half of them',
    ],
    [
      'several client ports',
      node({ client: { port: [2379, 4001] } }),
      'nodes.node2.client.port: is a list in brackets; a member has only one client port; redirect other ports in the firewall of each host: iptables -t nat -A PREROUTING -p tcp --dport 4001 -j REDIRECT --to-ports 2379',
    ],
    [
      'an address to listen on beside all addresses',
      node({ peer: { listen: ['10.0.0.2', '0.0.0.0'] } }),
      'nodes.node2.peer.listen: 0.0.0.0 includes all other addresses: write only that one',
    ],
    [
      'a node name with a comma',
      minimal({ nodes: { 'a,b': { address: '10.0.0.1' } } }),
      'nodes["a,b"]: "a,b" contains ",": use only letters, digits, . _ -',
    ],
    [
      'a node name like an option',
      minimal({ nodes: { '-a': { address: '10.0.0.1' } } }),
      'nodes.-a: "-a" does not begin with a letter or digit',
    ],
    [
      'a cluster name like a path',
      minimal({ cluster: '../prod' }),
      'cluster: "../prod" does not begin with a letter or digit',
    ],
    [
      'a version that is too old',
      minimal({ version: '3.2.32' }),
      'version: etcd 3.2.32 is older than 3.3, the oldest that is supported; give an exact version, for example 3.6.18',
    ],
    [
      'a version without its patch number',
      minimal({ version: '3.6' }),
      'version: "3.6" is not an exact etcd version; give an exact version, for example 3.6.18',
    ],
    [
      'a mistyped TLS mode',
      minimal({ tls: { mode: 'mutal' } }),
      'tls.mode: "mutal" is not one of mutual, server, off; did you mean mutual?',
    ],
    [
      'a mistyped kind of certificates',
      minimal({ tls: { certificates: 'share' } }),
      'tls.certificates: "share" is not one of each, shared; did you mean shared?',
    ],
    [
      'a passphrase in the inventory',
      minimal({ tls: { pki: { passphrase: 'correct horse' } } }),
      "tls.pki.passphrase: never write a secret in the inventory: use 'prompt', { env: 'NAME' } or { file: 'path' }",
    ],
    [
      'a mistyped type of key',
      minimal({ tls: { key: 'ecdsa-p265' } }),
      'tls.key: "ecdsa-p265" is not one of ecdsa-p256, ecdsa-p384, rsa-2048, rsa-3072, rsa-4096; did you mean ecdsa-p256?',
    ],
    [
      'a country that is not a code',
      minimal({ tls: { subject: { country: 'Germany' } } }),
      'tls.subject.country: "Germany" is not a country: two capital letters',
    ],
    [
      'half a day of validity',
      minimal({ tls: { leafDays: 0.5 } }),
      'tls.leafDays: 0.5 is not a number of days: use a whole number from 1 to 36500',
    ],
    [
      'certificates that outlive the CA',
      minimal({ tls: { leafDays: 400, caYears: 1 } }),
      'tls.leafDays: 400 days are longer than the CA is valid (tls.caYears: 1)',
    ],
    ['port 0', node({ ssh: { port: 0 } }), 'nodes.node2.ssh.port: 0 is not a port: use a whole number from 1 to 65535'],
    [
      'a port in quotes',
      node({ peer: { port: '2380' } }),
      'nodes.node2.peer.port: is text in quotes; write a number, for example 2380',
    ],
    [
      'another port in quotes',
      node({ peer: { port: '12380' } }),
      'nodes.node2.peer.port: is text in quotes; write a number, for example 12380',
    ],
    [
      'a word instead of a port',
      node({ peer: { port: 'peer' } }),
      'nodes.node2.peer.port: is text in quotes; write a number, for example 2380',
    ],
    [
      'a version without quotes',
      minimal({ version: 3.6 }),
      "version: is a number; write text in quotes, for example '3.6.18'",
    ],
    [
      'NaN instead of a number',
      minimal({ tls: { leafDays: NaN } }),
      'tls.leafDays: is NaN; write a number, for example 365',
    ],
    [
      'a boolean instead of a word',
      minimal({ tls: { mode: true } }),
      "tls.mode: is true; write one of 'mutual', 'server', 'off', for example 'mutual'",
    ],
    [
      'a Map instead of a record',
      minimal({ nodes: new Map() }),
      "nodes: is a Map; write a record in braces, for example { node1: { address: '10.0.0.1' } }",
    ],
    [
      'one name instead of a list',
      minimal({ tls: { sans: 'etcd.example.com' } }),
      "tls.sans: is text in quotes; write a list in brackets, for example ['etcd.example.com']",
    ],
    [
      'a number instead of a path',
      minimal({ ssh: { key: 5 } }),
      "ssh.key: is a number; write text in quotes or a list in brackets, for example '~/.ssh/id_ed25519'",
    ],
    [
      'the value of an unset variable',
      node({ ssh: { user: undefined } }),
      'nodes.node2.ssh.user: is undefined: is an environment variable not set? To use the default, remove the key',
    ],
    [
      'a mistyped source of binaries',
      minimal({ binaries: 'offical' }),
      "binaries: write one of 'official', 'source', { mirror }, { file }, { folder }, { installed }, or one for each architecture; did you mean official?",
    ],
    [
      'two sources of binaries',
      minimal({ binaries: { file: './a.tgz', folder: './b' } }),
      "binaries: write one of 'official', 'source', { mirror }, { file }, { folder }, { installed }, or one for each architecture",
    ],
    [
      'a mirror without {file}',
      minimal({ binaries: { mirror: 'https://a/etcd' } }),
      'binaries.mirror: has no {file}, which is replaced by the names of the tarball and of SHA256SUMS',
    ],
    [
      'a mirror with an unknown placeholder',
      minimal({ binaries: { mirror: 'https://a/{versoin}/{file}' } }),
      'binaries.mirror: {versoin} is neither {version} nor {file}',
    ],
    [
      'a mirror with a password',
      minimal({ binaries: { mirror: 'https://u:p@a/{file}' } }),
      'binaries.mirror: contains a user or password: never write a secret in the inventory',
    ],
    [
      'a checksum that is too short',
      minimal({ binaries: { file: 'x.tgz', sha256: 'abc' } }),
      'binaries.sha256: is not a SHA-256: 64 hex digits',
    ],
    [
      'a duration in words',
      minimal({ ssh: { timeouts: { start: 'five minutes' } } }),
      "ssh.timeouts.start: \"five minutes\" is not a duration: write milliseconds as a number, or units as in '90s', '1m30s'",
    ],
    [
      'a unit name with .service',
      minimal({ service: { name: 'etcd.service' } }),
      'service.name: write "etcd": .service is added',
    ],
    [
      'a user name with a space',
      minimal({ service: { user: 'Etcd User' } }),
      'service.user: "Etcd User" is not a valid user or group name: use lower case letters, digits, _ - (at most 32, no digit first)',
    ],
    [
      'a section in a drop-in',
      minimal({ service: { dropIn: ['[Unit]'] } }),
      'service.dropIn[0]: "[Unit]" begins a section: only lines for [Service] are allowed',
    ],
    [
      'a line break in a drop-in',
      minimal({ service: { dropIn: ['CPUWeight=1\nUser=root'] } }),
      'service.dropIn[0]: must be one line without control characters',
    ],
    [
      'the user in a drop-in',
      minimal({ service: { dropIn: ['User=root'] } }),
      'service.dropIn[0]: User cannot be set here: set service.user and service.group',
    ],
    [
      'UnsetEnvironment in a drop-in, as an empty one would let proxies through',
      minimal({ service: { dropIn: ['UnsetEnvironment='] } }),
      'service.dropIn[0]: UnsetEnvironment cannot be set here: the unit removes proxies with it; Environment=NAME= empties any other variable',
    ],
    [
      'the number of threads in a drop-in',
      minimal({ service: { dropIn: ['Environment=GOMAXPROCS=4'] } }),
      'service.dropIn[0]: set service.gomaxprocs instead',
    ],
    [
      'a flag of etcd in a drop-in',
      minimal({ service: { dropIn: ['Environment="ETCD_LOG_LEVEL=debug"'] } }),
      "service.dropIn[0]: set etcd's flags in settings: etcd does not start if a flag is set twice",
    ],
  ])('rejects %s', (_, raw, message) => {
    expect(refusals(raw)).toEqual([message])
  })
})

describe('addresses', () => {
  const address = (text: string) => refusals(withNode({ address: text }))
  test.each([
    ['10.0.0.300', '"10.0.0.300" is not an IPv4 address'],
    ['10.0.0', '"10.0.0" is not an IPv4 address'],
    ['fd00::zz', '"fd00::zz" is not an IPv6 address'],
    ['10.0.0.2 ', '"10.0.0.2 " begins or ends with a space: delete it'],
    ['\u00A0etcd2', '"\u00A0etcd2" begins or ends with a space: delete it'],
    ['[fd00::2]', 'write fd00::2 without the brackets'],
    ['10.0.0.2:2380', '"10.0.0.2:2380" contains a port: set it with the key port'],
    ['https://10.0.0.2', '"https://10.0.0.2" is a URL: write only the address'],
    ['10.0.0.0/24', '"10.0.0.0/24" contains a slash: write only the address'],
    ['fe80::2', 'fe80::2 is link-local: it can be a different host on each network interface'],
    ['::ffff:10.0.0.2', '::ffff:10.0.0.2 is an IPv4-mapped IPv6 address: write 10.0.0.2'],
    ['0.0.0.0', '0.0.0.0 is an address to listen on, not one to connect to'],
    ['node_2.example.com', '"node_2.example.com" is neither an address nor a DNS name'],
    ['-rf', '"-rf" is neither an address nor a DNS name'],
    ['', 'is empty'],
  ])('rejects the address "%s"', (text, reason) => {
    expect(address(text)).toEqual([`nodes.node2.address: ${reason}`])
  })

  test('requires an address for each node', () => {
    expect(refusals(withNode({}))).toEqual([
      'nodes.node2.address: is missing: an address or DNS name (or peer.address and client.address)',
    ])
    expect(refusals(withNode({ peer: { address: '10.1.0.2' } }))).toEqual([
      'nodes.node2.client.address: is missing, and the node itself has no address',
    ])
  })

  test('rejects a DNS name to listen on', () => {
    expect(refusals(node({ peer: { listen: 'node2' } }))).toEqual([
      'nodes.node2.peer.listen: "node2" is a name; etcd listens on addresses only (0.0.0.0 or :: for all)',
    ])
  })

  test.each<[string, Record<string, unknown>, string]>([
    ['the same address', { address: '10.0.0.1' }, 'nodes.node2.address: 10.0.0.1 port 2380 is already used by node1'],
    [
      'the same peer address',
      { address: '10.0.0.2', peer: { address: '10.0.0.1' } },
      'nodes.node2.peer.address: 10.0.0.1 port 2380 is already used by node1',
    ],
    [
      'a peer address and port that another member has for clients',
      { address: '10.0.0.2', peer: { address: '10.0.0.1', port: 2379 }, client: { port: 2381 } },
      'nodes.node2.peer.address: 10.0.0.1 port 2379 is already used by node1',
    ],
  ])('rejects two members with %s', (_, node2, message) => {
    expect(refusals(withNode(node2))).toEqual([message])
  })

  test('recognises the same address in different spellings', () => {
    const nodes = {
      a: { address: 'fd00:0:0::1' },
      b: { address: 'FD00::1' },
      c: { address: 'Etcd.example.com.' },
      d: { address: 'etcd.example.com' },
    }
    expect(refusals(minimal({ nodes }))).toEqual([
      'nodes.b.address: fd00::1 port 2380 is already used by a',
      'nodes.d.address: etcd.example.com port 2380 is already used by c',
    ])
  })

  test('accepts a shared address with other ports, behind NAT', () => {
    const shared = { address: '192.0.2.1', peer: { port: 3380 }, client: { port: 3379 }, ssh: { port: 2022 } }
    expect(refusals(withNode(shared))).toEqual([])
  })

  test('rejects two members on one host', () => {
    const ssh = { host: '203.0.113.9' }
    expect(refusals(minimal({ ssh }))).toEqual([
      'nodes.node2.ssh: leads to the same host as for node1 (203.0.113.9, port 22): each member needs its own host',
      'nodes.node3.ssh: leads to the same host as for node1 (203.0.113.9, port 22): each member needs its own host',
    ])
    const behind = (jump: string, address: string) => ({ address, ssh: { jump, host: '192.168.0.1' } })
    expect(refusals(minimal({ nodes: { a: behind('one', '10.0.0.1'), b: behind('two', '10.0.0.2') } }))).toEqual([])
  })

  test('rejects the same port for peers and clients', () => {
    expect(refusals(node({ client: { port: 2380 } }))).toEqual([
      "nodes.node2.client.port: 2380 is also this member's peer port: they must differ",
    ])
    expect(refusals(node({ peer: { port: 2379 } }))).toEqual([
      "nodes.node2.peer.port: 2379 is also this member's client port: they must differ",
    ])
  })

  test.each([
    ['http://0.0.0.0:2379', 'client'],
    ['http://127.0.0.1:2379', 'client'],
    ['http://10.0.0.2:2380', 'peer'],
  ])('rejects a port of the member for metrics: %s', (url, what) => {
    expect(refusals(node({ settings: { 'listen-metrics-urls': url } }))).toEqual([
      expect.stringMatching(`^nodes.node2.settings.listen-metrics-urls: 23\\d\\d is the ${what} port: use another one`),
    ])
  })

  test('accepts the client port for metrics on another address', () => {
    expect(refusals(node({ settings: { 'listen-metrics-urls': 'http://192.168.0.2:2379' } }))).toEqual([])
  })

  test('rejects names that differ only in case', () => {
    expect(refusals(minimal({ nodes: { node1: { address: '10.0.0.1' }, Node1: { address: '10.0.0.2' } } }))).toEqual([
      'nodes.Node1: differs from node1 only in upper and lower case, which some file systems ignore',
    ])
  })
})

describe('secrets', () => {
  const reason = "never write a secret in the inventory: use 'prompt', { env: 'NAME' } or { file: 'path' }"
  test.each(['password', 'passphrase'])('rejects a literal %s without printing it', (key) => {
    expect(refusals(minimal({ ssh: { [key]: 'hunter2' } }))).toEqual([`ssh.${key}: ${reason}`])
  })

  test('rejects a literal sudo password without printing it', () => {
    expect(refusals(node({ ssh: { sudo: { password: 'hunter2' } } }))).toEqual([
      `nodes.node2.ssh.sudo.password: ${reason}`,
    ])
  })

  test('rejects a private key without printing it', () => {
    const key = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXk\n'
    expect(refusals(minimal({ ssh: { key } }))).toEqual([
      'ssh.key: contains the key itself: write the path of its file',
    ])
  })
})

describe('ssh', () => {
  test.each<[string, Record<string, unknown>, string]>([
    ['a user before the host', { host: 'deploy@10.0.0.9' }, 'ssh.host: set the user as ssh.user, not before the host'],
    ['a host like an option', { host: '-oProxyCommand=x' }, 'ssh.host: "-oProxyCommand=x" is not a host name'],
    ['a user like an option', { user: '-l' }, 'ssh.user: "-l" is not a valid user name'],
    ['a public key', { key: '~/.ssh/id_ed25519.pub' }, 'ssh.key: is a public key: use the private key'],
    [
      'the home directory of another user',
      { key: ['~bob/.ssh/id_rsa'] },
      'ssh.key[0]: "~bob/.ssh/id_rsa": only your own home directory (~/) is supported',
    ],
    ['jump hosts separated by commas', { jump: 'a,b' }, 'ssh.jump: write several jump hosts as a list, nearest first'],
    ['an invalid port of a jump host', { jump: 'a:70000' }, 'ssh.jump: 70000 is not a port: 1 to 65535'],
    [
      'a jump without a host',
      { jump: { user: 'a' } },
      "ssh.jump.host: is missing: text in quotes, for example 'bastion.example.com'",
    ],
    ['a word for sudo', { sudo: 'yes' }, 'ssh.sudo: write true, false or { password }'],
  ])('rejects %s', (_, ssh, message) => {
    const raw = message.startsWith('ssh.host')
      ? minimal({ ssh, nodes: { node1: { address: '10.0.0.1' } } })
      : minimal({ ssh })
    expect(refusals(raw)).toEqual([message])
  })
})

describe('paths of one node', () => {
  test.each<[string, Record<string, string>, string]>([
    [
      'a relative path',
      { data: 'data' },
      'nodes.node2.paths.data: "data" is not absolute: paths on the hosts begin with /',
    ],
    [
      'a directory that is emptied at boot',
      { data: '/tmp/etcd' },
      'nodes.node2.paths.data: files in /tmp can be deleted at boot: the member would lose its data',
    ],
    [
      'a directory of the cluster',
      { data: '/srv/wal' },
      'nodes.node2.paths.data: /srv/wal is also paths.wal: each needs its own directory',
    ],
    [
      'a directory inside another',
      { data: '/etc/etcd/data' },
      'nodes.node2.paths.data: /etc/etcd/data is inside paths.config (/etc/etcd)',
    ],
    [
      'a directory of etcd-deploy',
      { wal: '/etc/etcd-admin/wal' },
      "nodes.node2.paths.wal: /etc/etcd-admin contains etcd-deploy's own files",
    ],
    [
      'a path that is the same on all hosts',
      { bin: '/opt/x' },
      'nodes.node2.paths.bin: unknown key here; it is valid as paths.bin',
    ],
  ])('rejects %s', (_, paths, message) => {
    expect(refusals(withNode({ address: '10.0.0.2', paths }, { paths: { wal: '/srv/wal' } }))).toEqual([message])
  })
})

describe('paths on the hosts', () => {
  test.each<[string, Record<string, unknown>, string]>([
    ['a relative path', { data: 'data' }, 'paths.data: "data" is not absolute: paths on the hosts begin with /'],
    [
      'a space',
      { data: '/var/lib/etcd data' },
      'paths.data: "/var/lib/etcd data" contains a space, which systemd would misread: use only letters, digits, . _ - + @',
    ],
    [
      'a systemd specifier',
      { wal: '/wal/%i' },
      'paths.wal: "/wal/%i" contains "%", which systemd would misread: use only letters, digits, . _ - + @',
    ],
    [
      'a shell command',
      { config: '/etc/$(false)' },
      'paths.config: "/etc/$(false)" contains "$", which systemd would misread: use only letters, digits, . _ - + @',
    ],
    ['..', { data: '/var/lib/../etcd' }, 'paths.data: "/var/lib/../etcd" contains . or ..: write the full path'],
    ['the root directory', { data: '//' }, 'paths.data: etcd cannot use the root directory'],
    [
      'a directory of the system',
      { data: '/var/lib/' },
      'paths.data: /var/lib belongs to the system: use a directory that is only for etcd',
    ],
    [
      'a directory that is emptied at boot',
      { data: '/tmp/etcd' },
      'paths.data: files in /tmp can be deleted at boot: the member would lose its data',
    ],
    [
      'a directory that ProtectHome hides',
      { wal: '/home/etcd/wal' },
      'paths.wal: the etcd service cannot read /home (ProtectHome): use another directory, such as /var/lib/etcd',
    ],
    [
      'the same directory twice',
      { data: '/srv/etcd', wal: '/srv/etcd/' },
      'paths.wal: /srv/etcd is also paths.data: each needs its own directory',
    ],
    [
      'the log inside the data directory of etcd',
      { wal: '/var/lib/etcd/member/wal' },
      'paths.wal: /var/lib/etcd/member/wal is inside paths.data (/var/lib/etcd)',
    ],
    ['data inside config', { data: '/etc/etcd/data' }, 'paths.data: /etc/etcd/data is inside paths.config (/etc/etcd)'],
    [
      'the directory of etcd-deploy',
      { data: '/var/lib/etcd-deploy/data' },
      "paths.data: /var/lib/etcd-deploy contains etcd-deploy's own files",
    ],
    [
      'the directory of the etcdctl wrapper',
      { bin: '/usr/local/bin' },
      'paths.bin: /usr/local/bin/etcdctl is the wrapper that adds endpoints and certificate: use another directory for etcd, such as /opt/etcd/bin, or set paths.wrapper',
    ],
    [
      'the wrapper among the binaries',
      { wrapper: '/opt/etcd/bin/' },
      'paths.wrapper: /opt/etcd/bin contains the real etcdctl, which the wrapper would replace',
    ],
    [
      'the wrapper in the data',
      { wrapper: '/var/lib/etcd/bin' },
      'paths.wrapper: /var/lib/etcd/bin is inside paths.data (/var/lib/etcd), which users cannot read',
    ],
  ])('rejects %s', (_, paths, message) => {
    expect(refusals(minimal({ paths }))).toEqual([message])
  })

  test('accepts binaries in /usr/local/bin if the wrapper is elsewhere', () => {
    const paths = { bin: '/usr/local/bin', wrapper: '/usr/local/sbin' }
    expect(resolved(minimal({ paths })).paths).toMatchObject(paths)
  })

  test.each(['source', { arm64: 'source' }])('rejects binaries %j for etcd 3.4', (binaries) => {
    expect(refusals(minimal({ version: '3.4.45', binaries }))).toEqual([
      expect.stringContaining('needs etcd 3.5 or later'),
    ])
  })

  test('rejects backups inside the data', () => {
    const backup = { every: '6h', directory: '/var/lib/etcd/backups' }
    expect(refusals(minimal({ backup }))).toEqual([
      'backup.directory: /var/lib/etcd/backups is inside paths.data (/var/lib/etcd)',
    ])
  })

  test.each<[string, unknown, string]>([
    ['another directory', '/srv/data', ''],
    ['a typo', '/opt/ectd', '; did you mean /opt/etcd?'],
    ['an extra slash', '/opt/etcd/', '; did you mean /opt/etcd?'],
    ['an incomplete word', '/usr/local/etc', '; did you mean /usr/local/etcd?'],
    ['a number', 7, ''],
  ])('rejects %s as the one directory for everything', (_, paths, hint) => {
    expect(refusals(minimal({ paths }))).toEqual([
      `paths: write '/opt/etcd' or '/usr/local/etcd' to use one directory for everything, or { bin, config, data, wal, wrapper }${hint}`,
    ])
  })

  test('accepts /usr/local/etcd, which does not contain the wrapper', () => {
    expect(refusals(minimal({ paths: '/usr/local/etcd' }))).toEqual([])
  })

  test('requires the same directory of installed binaries on all hosts', () => {
    const two = { amd64: { installed: '/usr/bin' }, arm64: { installed: '/opt/bin' } }
    expect(refusals(minimal({ binaries: two }))).toEqual([
      'binaries.arm64.installed: /opt/bin is not /usr/bin: etcd must be in the same directory on all hosts',
    ])
    const one = { amd64: { installed: '/usr/bin' }, arm64: 'official' }
    expect(refusals(minimal({ binaries: one }))).toEqual([
      "binaries.amd64.installed: etcd for the other architectures would be installed in /usr/bin too: to allow it, set paths.bin: '/usr/bin'",
    ])
    expect(refusals(minimal({ binaries: one, paths: { bin: '/usr/bin' } }))).toEqual([])
  })
})

describe('settings', () => {
  test.each<[string, Record<string, unknown>, RegExp]>([
    [
      'a mistyped flag',
      { 'quota-backend-byte': 1 },
      /^settings\.quota-backend-byte: .*did you mean 'quota-backend-bytes'\?$/,
    ],
    [
      'a flag that etcd-deploy sets',
      { 'data-dir': '/data' },
      /^settings\.data-dir: is set by etcd-deploy itself; .*paths/,
    ],
    ['a dangerous flag', { 'unsafe-no-fsync': true }, /^settings\.unsafe-no-fsync: is refused: /],
    ['a flag that this version no longer has', { 'enable-v2': true }, /^settings\.enable-v2: is not in etcd 3\.6\.18/],
    [
      'an election timeout that is too short',
      { 'heartbeat-interval': 300 },
      /^settings\.heartbeat-interval: .*5 × the heartbeat/,
    ],
  ])('rejects %s', (_, settings, message) => {
    expect(refusals(minimal({ settings }))).toEqual([expect.stringMatching(message)])
  })

  test('checks the settings of a node merged with the common ones, and reports common problems once', () => {
    const raw = withNode(
      { address: '10.0.0.2', settings: { 'election-timeout': 400 } },
      { settings: { 'heartbeat-interval': 100, 'quota-backend-bytes': 'much' } },
    )
    expect(refusals(raw)).toEqual([
      expect.stringMatching(/^settings\.quota-backend-bytes: /),
      expect.stringMatching(/^nodes\.node2\.settings\.election-timeout: .*400 ms/),
    ])
  })

  test('rejects values that cannot be printed', () => {
    expect(refusals(minimal({ settings: { 'quota-backend-bytes': 8n } }))).toEqual([
      'settings.quota-backend-bytes: is not a valid value for a flag of etcd',
    ])
  })

  test('rejects a list of settings', () => {
    expect(refusals(minimal({ settings: ['a'] }))).toEqual([
      "settings: write etcd's flags in braces, for example { 'quota-backend-bytes': '8GiB' }",
    ])
  })
})

test('reports an unknown key and an invalid value beside it', () => {
  expect(refusals(minimal({ ssh: { jump: { host: 'b', usr: 'x', port: 0 } } }))).toEqual([
    'ssh.jump.port: 0 is not a port: use a whole number from 1 to 65535',
    'ssh.jump.usr: unknown key; did you mean user?',
  ])
})

test('accepts any node name, also that of a key', () => {
  const nodes = { settings: { address: 5, ssh: { jump: 7 } }, constructor: { address: '10.0.0.1' } }
  expect(refusals(minimal({ nodes }))).toEqual([
    "nodes.settings.address: is a number; write text in quotes, for example '10.0.0.1'",
    "nodes.settings.ssh.jump: write 'user@host:port', a record, a list of them, or false",
  ])
})

test('reports all problems at once, also those between values', () => {
  const nodes = {
    node1: { address: '10.0.0.1', ssh: { prot: 22 } },
    node2: { address: '10.0.0.1' },
    node3: { adress: '10.0.0.3' },
  }
  const settings = { 'data-dir': '/data' }
  expect(refusals({ cluster: 'prod', version: '3.6.18', nodes, settings, tls: { mode: 'on' } })).toEqual([
    'nodes.node1.ssh.prot: unknown key; did you mean port?',
    'nodes.node3.adress: unknown key; did you mean address?',
    'tls.mode: "on" is not one of mutual, server, off; did you mean off?',
    'nodes.node2.address: 10.0.0.1 port 2380 is already used by node1',
    expect.stringMatching(/^settings\.data-dir: is set by etcd-deploy itself/),
  ])
})

describe('warnings', () => {
  const many = (count: number) =>
    Object.fromEntries(
      Array.from({ length: count }, (_, index) => [`node${index}`, { address: `10.0.0.${index + 1}` }]),
    )

  test.each<[string, Record<string, unknown>, (string | RegExp)[]]>([
    ['three members, without a warning', {}, []],
    ['one member, without a warning', { nodes: many(1) }, []],
    ['one member that keeps its own backups', { nodes: many(1), backup: { every: '6h' } }, [/copyWith/]],
    [
      'one member whose backups are copied, without a warning',
      { nodes: many(1), backup: { every: '6h', copyWith: ['cp', '{file}', '/mnt'] } },
      [],
    ],
    ['two members', { nodes: many(2) }, [/^2 members survive no failure, the same as 1/]],
    ['four members', { nodes: many(4) }, [/^4 members survive only 1 failure, the same as 3/]],
    ['nine members', { nodes: many(9) }, [/^9 members: every write waits for 5 of them/]],
    ['a release without fixes', { version: '3.4.23' }, [/^etcd 3\.4\.23: 3\.4 is past its end of life/]],
    ['TLS options without TLS', { tls: { mode: 'off', sans: ['a'] } }, [/^tls\.sans has no effect/]],
    [
      'a mirror without https',
      { binaries: { mirror: 'http://10.0.0.9/{file}' } },
      [/^binaries: http:\/\/10\.0\.0\.9 does not use https/],
    ],
    ['a mirror on the controller, without a warning', { binaries: { mirror: 'http://127.0.0.1:8000/{file}' } }, []],
    [
      'a mirror without https but with a checksum, without a warning',
      { binaries: { mirror: 'http://10.0.0.9/{file}', sha256: 'a'.repeat(64) } },
      [],
    ],
  ])('checks %s', (_, parts, warnings) => {
    expect(resolved(minimal(parts)).warnings).toEqual(warnings.map((text) => expect.stringMatching(text)))
  })

  test('warns of members with different timing', () => {
    const raw = withNode({ address: '10.0.0.2', settings: { 'election-timeout': 2000 } })
    expect(resolved(raw).warnings).toEqual(['nodes.node2.settings.election-timeout: should be the same on all members'])
  })
})
