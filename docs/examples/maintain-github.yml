# Save as .github/workflows/maintain.yml. The repository also has:
# - the package of etcd-deploy from `npm pack`, and known_hosts
# - inventory.ts with
#     ssh: { user: 'deploy', key: process.env.DEPLOY_KEY_FILE ?? '~/.ssh/id_ed25519', knownHosts: './known_hosts' },
#     state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
# Its secrets are DEPLOY_KEY, the private SSH key, and ETCD_STATE_PASSPHRASE.
# GitHub turns off the schedules of a public repository after 60 days without activity; etcd-deploy status notices that.
name: Maintain etcd
on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:
permissions:
  contents: read
concurrency: etcd
jobs:
  maintain:
    # The runner must reach the hosts by SSH.
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm install -g ./etcd-deploy-*.tgz
      - name: Maintain the cluster
        env:
          DEPLOY_KEY: ${{ secrets.DEPLOY_KEY }}
          DEPLOY_KEY_FILE: ${{ runner.temp }}/deploy-key
          ETCD_STATE_PASSPHRASE: ${{ secrets.ETCD_STATE_PASSPHRASE }}
        run: |
          umask 077
          printf '%s\n' "$DEPLOY_KEY" >"$DEPLOY_KEY_FILE"
          etcd-deploy maintain --every 1d
      - name: Remove the keys from the runner
        if: always()
        run: rm -rf pki "$RUNNER_TEMP/deploy-key"
