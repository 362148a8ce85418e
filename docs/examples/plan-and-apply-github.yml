# Save as .github/workflows/etcd.yml. It plans each pull request, and applies the inventory after the merge. The repository also has:
# - the package of etcd-deploy from `npm pack`, and known_hosts with the keys of all hosts, also of new ones
# - inventory.ts with
#     ssh: { user: 'deploy', key: process.env.DEPLOY_KEY_FILE ?? '~/.ssh/id_ed25519', knownHosts: './known_hosts' },
#     state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
# Its secrets are DEPLOY_KEY, the private SSH key, and ETCD_STATE_PASSPHRASE.
# A pull request runs its own inventory with these secrets, so whoever can push a branch is an administrator of the cluster.
name: Plan and apply etcd
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
# Changes wait for each other, and for the job that maintains the cluster. A plan takes no lock.
concurrency: ${{ github.event_name == 'push' && 'etcd' || github.ref }}
defaults:
  run:
    shell: bash
jobs:
  etcd:
    # The runner must reach the hosts by SSH.
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          # Apply the newest commit, so that repeating an old job undoes nothing.
          ref: ${{ github.event_name == 'push' && 'main' || github.ref }}
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm install -g ./etcd-deploy-*.tgz
      - name: Plan
        env: &access
          DEPLOY_KEY: ${{ secrets.DEPLOY_KEY }}
          DEPLOY_KEY_FILE: ${{ runner.temp }}/deploy-key
          ETCD_STATE_PASSPHRASE: ${{ secrets.ETCD_STATE_PASSPHRASE }}
        run: |
          umask 077
          printf '%s\n' "$DEPLOY_KEY" >"$DEPLOY_KEY_FILE"
          etcd-deploy plan | tee "$RUNNER_TEMP/plan"
          sed 's/^/    /' "$RUNNER_TEMP/plan" >>"$GITHUB_STEP_SUMMARY"
      - name: Apply
        if: github.event_name == 'push'
        env: *access
        run: |
          etcd-deploy plan --json | jq -r 'select(.type == "plan") | .commands[].args | join(" ")' >"$RUNNER_TEMP/commands"
          mapfile -t commands <"$RUNNER_TEMP/commands"
          for command in "${commands[@]}"; do
            # --use-backup keeps the snapshot before the change on a host, as the runner's disk is discarded.
            case $command in
              'member remove '*) etcd-deploy member remove "${command##* }" --yes --use-backup ;;
              upgrade) etcd-deploy upgrade --yes --use-backup ;;
              'member add '*) etcd-deploy member add "${command##* }" --yes ;;
              up) ;;
              *) echo "This change needs a person. Run: etcd-deploy $command" >&2; exit 1 ;;
            esac
          done
          etcd-deploy up --yes
      - name: Remove the keys from the runner
        if: always()
        run: rm -rf pki "$RUNNER_TEMP/deploy-key"
