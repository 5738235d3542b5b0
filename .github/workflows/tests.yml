name: Tests
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true
jobs:
  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04]
        node: [20, 22, 24, 26]
        include:
          - { os: ubuntu-24.04-arm, node: 24 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
      - run: npm ci
      - run: npm test

  start:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - run: npm ci
      - run: npm run package
      # The runner ends the ensemble with the job.
      - run: npm start & node deploy/bin/picket.js cli -timeout 60000 ls /
        shell: bash
        env: { MSYS_NO_PATHCONV: 1 }

  ci:
    strategy:
      fail-fast: false
      matrix:
        stage:
          - lint
          - quick
          - simulator
          - slow=1/3
          - slow=2/3
          - slow=3/3
          - provisioning
          - interop=1/2
          - interop=2/2
    runs-on: ubuntu-24.04
    container: { image: "node:24-bookworm", options: --privileged --init }
    timeout-minutes: 45
    steps:
      # The tests build earlier releases from the history.
      - uses: actions/checkout@v7
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/debian
      - run: .ci/run ${{ matrix.stage }}
