name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    strategy:
      fail-fast: false
      # CI runs only the short forms of the last two.
      matrix: { suite: [nightly, slow, interop] }
    runs-on: ubuntu-24.04
    container: { image: "node:24-bookworm", options: --privileged --init }
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/debian
      - run: .ci/run setup
      - run: npm run suite -- ${{ matrix.suite }}
