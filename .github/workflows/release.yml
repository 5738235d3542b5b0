name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    runs-on: ubuntu-24.04
    container: { image: "node:24-bookworm", options: --privileged --init }
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/debian
      - run: .ci/run setup
      - run: npm run suite -- release --shard ${{ matrix.shard }}/${{ strategy.job-total }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ matrix.shard }}
          path: test-results

  files:
    needs: gate
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - run: sudo apt-get update
      - run: sudo apt-get install -y ansible-core binutils-aarch64-linux-gnu podman qemu-user-static
      - run: npm ci
      - run: npm run release -- --complete --tag "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with: { name: release, path: release }
