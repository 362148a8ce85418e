name: Audit

# An advisory can appear on any day, also without a commit.
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '43 3 * * *'
  workflow_call:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - name: Audit the libraries inside the bundle
        run: npm run audit
