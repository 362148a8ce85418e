# Untried on GitHub.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  faults:
    uses: ./.github/workflows/shards.yml
    with:
      command: npm run test:faults --

  audit:
    uses: ./.github/workflows/audit.yml

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - name: Compare the tag with the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - name: Install the keys of Debian's archive, from which the tests get rpm
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends debian-archive-keyring
      - run: npm ci
      - run: npm run release:check
      - run: npm run package
      - name: Create a cluster with each package
        # With --shard, a skipped test fails the run.
        run: npm run test:release -- packaging/installed --shard 1/1
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: packages/
          if-no-files-found: error

  # The only job that may write. It runs no code of the repository or of its dependencies.
  draft:
    needs: [checks, faults, audit, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: packages
      - run: sha256sum --check SHA256SUMS
      # In a private repository, GitHub offers attestations only with Enterprise Cloud.
      - uses: actions/attest-build-provenance@v3
        if: ${{ !github.event.repository.private }}
        with:
          subject-path: '*'
      - name: Create a draft of the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: >-
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "etcd-deploy ${GITHUB_REF_NAME#v}"
          --notes "Changes: $GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md" ./*
