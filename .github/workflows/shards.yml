# Untried on GitHub.
name: Shards

on:
  workflow_call:
    inputs:
      command:
        description: An npm script that takes --shard, with its other arguments
        type: string
        required: true

permissions:
  contents: read

jobs:
  shard:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v5
        with:
          # Some tests compare with earlier commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # Kubernetes comes from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      - name: Provide what the tests need, as a skipped test fails its shard
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends debian-archive-keyring libfaketime openssh-server xfsprogs
          sudo sysctl fs.inotify.max_user_instances=1024
      - run: npm ci
      - name: Run the shard as root, which power cuts need
        run: >-
          sudo env "PATH=$PATH" CI=true TZ=Pacific/Chatham
          ${{ inputs.command }} --shard ${{ matrix.shard }}/${{ strategy.job-total }}
