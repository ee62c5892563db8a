# .ci/run for each change, and ./run-tests --deep each night or on request. Each installs what it needs.
name: tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Shard 0 is the gate. The others divide the deep tests (tests/runner/shards.py).
  tests:
    name: ${{ matrix.shard == 0 && 'gate' || format('deep {0}', matrix.shard) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      options: --init --privileged # cases make network namespaces, mounts and sandboxes
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    env:
      PIP_NO_CACHE_DIR: "1" # it would keep 3 GB for each PyTorch
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(contains('push pull_request', github.event_name) && '[0]' || '[1, 2, 3, 4, 5, 6, 7, 8, 9, 10]') }}
    steps:
      - name: Free the runner's disk # it promises 14 GB, and a shard may have two PyTorchs
        if: runner.environment == 'github-hosted'
        run: rm -rf /unused/android/* /unused/dotnet/*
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
      - if: matrix.shard == 0
        run: .ci/run
      - if: matrix.shard != 0
        run: ./run-tests --deep --shard ${{ matrix.shard }}/${{ strategy.job-total }}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.shard }}
          path: .cache/tests
          include-hidden-files: true

  # The README's commands on each system, from git alone (tests/first-hour).
  system:
    name: ${{ matrix.image }}, ${{ matrix.way }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: ${{ matrix.image }}
      options: --init ${{ matrix.way != 'container' && '--privileged' || '' }}
    strategy:
      fail-fast: false
      matrix:
        image: ["debian:12", "debian:13"]
        way: [root, sudo]
        include:
          - { image: "ubuntu:22.04", way: container } # Python 3.10, and no namespaces
          - { image: "ubuntu:24.04", way: sudo }
          - { image: "ubuntu:26.04", way: sudo }
    steps:
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends git ca-certificates
      - name: Allow user namespaces
        if: matrix.way != 'container'
        run: |
          limit=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
          [ ! -e "$limit" ] || echo 0 >"$limit"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Copy the clone to a folder from which it can be moved away
        run: mkdir /srv/newcomer && cp -r . /srv/newcomer/mycel
      - name: As root
        if: matrix.way != 'sudo'
        run: HOME=/root /srv/newcomer/mycel/tests/first-hour
      - name: As a user with sudo
        if: matrix.way == 'sudo'
        run: |
          apt-get install -y -qq sudo
          useradd --create-home --shell /bin/bash newcomer
          echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
          chown -R newcomer: /srv/newcomer
          su --login newcomer --command /srv/newcomer/mycel/tests/first-hour

  workflow:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: docker://rhysd/actionlint:1.7.12
