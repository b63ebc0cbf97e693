# The README's two commands on each system, the checks of the sources, and the simulator. This workflow has not run yet.
name: checks
on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-latest, shell: bash }
          - { os: macos-latest, shell: 'zsh -e {0}' }
          - { os: windows-latest, shell: cmd }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        shell: ${{ matrix.shell }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      # A runner has no terminal for the prompt. The smoke test writes, kills the leader, checks the data, and ends.
      - run: npm start -- --smoke
      - run: npm test
        if: ${{ !cancelled() }}
        env:
          TEST_SIZE: '0.2'
  verify:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm run verify
  simulator:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm run simulate -- --seeds 300
      - run: npm run simulate -- --over-etcd --seeds 500
      - run: npm run simulate -- --archive --seeds 150 --start 1000
