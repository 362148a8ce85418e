# Untried on GitHub.
name: Checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * 1'
  workflow_call:

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Like the machines of users: not root, not in UTC, and with a space in the path.
    env:
      TZ: Pacific/Chatham
    defaults:
      run:
        working-directory: a clone
    steps:
      - uses: actions/checkout@v5
        with:
          path: a clone
          # Some tests compare with earlier commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Install what the tests need for Debian's packages, wrong clocks and a local sshd
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends debian-archive-keyring libfaketime openssh-server
      - run: npm test
      - run: npm run test:full -- --rest --only programs

  lab:
    uses: ./.github/workflows/shards.yml
    with:
      command: npm run test:full -- --only lab

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Use OpenSSL 3, with which the tests compare certificates
        run: brew install openssl@3 && echo "$(brew --prefix openssl@3)/bin" >>"$GITHUB_PATH"
      - run: npm ci
      - run: npm run test:unit
      - run: npm run test:programs
      - name: Install the npm package
        run: npm pack && npm install -g ./etcd-deploy-*.tgz && etcd-deploy --help
