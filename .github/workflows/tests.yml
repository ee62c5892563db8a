# What .ci/run does one after the other, side by side. Each step installs what it needs.
name: tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  step:
    name: ${{ matrix.step }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: debian:12
      options: --init --privileged # cases make network namespaces, mounts and sandboxes
    strategy:
      fail-fast: false
      matrix:
        step: [tidy, unit, images, sim, e2e, aarch64, asan, tsan, fuzz]
    steps:
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends git ca-certificates
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Allow user namespaces # AppArmor limits them on the Ubuntu that hosts the container
        run: |
          limit=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
          [ ! -e "$limit" ] || echo 0 >"$limit"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linters compare with the releases
          persist-credentials: false
      - run: ./run-tests --only ${{ matrix.step }}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.step }}
          path: .cache/tests
          include-hidden-files: true

  workflow:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: docker://rhysd/actionlint:1.7.12
