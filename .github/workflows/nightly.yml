# Runs all tests, including the long fault tests and the search for planted bugs, and more seeds of each simulation.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        node: ["20.19", "24"]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
      - run: sudo .ci/system-libraries --long
      - run: npm test -- --all --long
  simulate:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "24"
      # Each command runs both engines.
      - run: npm run sim -- --seeds 1..2000
      - run: npm run sim -- --runtime --seeds 1..300
      - run: npm run sim -- --node --seeds 1..300
      - run: npm run sim -- --apps --seeds 1..300
      - run: npm run sim -- --deploys --seeds 1..300
      - run: npm run sim -- --apps --bugs
