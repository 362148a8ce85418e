import { testAccessEnds } from './ways-to-leave.ts'

testAccessEnds(
  [
    'member remove',
    'member remove after etcdctl member remove',
    'member replace on a reinstalled host',
    'member replace --with',
    'recover with dead hosts',
    'a restore onto other hosts',
  ],
  { inventory: { tls: { certificates: 'shared' } } },
)
