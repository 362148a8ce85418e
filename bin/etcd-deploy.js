#!/usr/bin/env node
// Plain JavaScript that any Node runs: an old one gets a sentence instead of a syntax error.
if (process.platform === 'win32') {
  process.stderr.write(
    'etcd-deploy does not run on Windows itself: install it in WSL 2 (https://aka.ms/wsl), and keep the inventory on ' +
      "WSL's own disk, such as in ~/etcd, not below /mnt/c.\n",
  )
  process.exit(2)
}
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    `etcd-deploy needs Node.js 26 or newer; this is ${process.versions.node} (${process.execPath}).\n` +
      'Install a current one from https://nodejs.org, or run it with: npx -p node@26 -- etcd-deploy\n',
  )
  process.exit(2)
}
const { enableCompileCache } = await import('node:module')
enableCompileCache()
const { main } = await import('../dist/bundle/main.js')
process.exitCode = await main(process.argv.slice(2))
