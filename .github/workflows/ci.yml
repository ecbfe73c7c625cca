# Calls the scripts that a contributor runs (docs/internals/ci.md). A tag also builds the Debian packages and the image.
name: CI

on:
  push:
    branches: [main]
    tags: ["**"]
  pull_request:
  workflow_dispatch:
    inputs:
      stages:
        description: The arguments of .ci/run
        default: --full

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  # A job may take six hours, so a run that is started by hand gets one job for each stage.
  plan:
    runs-on: ubuntu-24.04
    outputs:
      stages: ${{ steps.list.outputs.stages || '["format python page headers tidy", "everyday site long bench", "asan", "tsan"]' }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        if: inputs.stages
        env:
          STAGES: ${{ inputs.stages }}
        run: |
          read -ra stages <<<"$STAGES"
          .ci/run --list "${stages[@]}" | jq -Rrn '"stages=" + ([inputs] | tojson)' >>"$GITHUB_OUTPUT"

  checks:
    needs: plan
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        stages: ${{ fromJSON(needs.plan.outputs.stages) }}
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 1G
    container:
      image: debian:12
      # The tests make name spaces, mount loop devices and FUSE, and wait for orphans to end.
      options: --privileged --init
      volumes:
        - /dev:/dev  # new loop devices appear only in the host's /dev
        - scratch:/tmp  # the tests put overlays there, so it must not be one itself
        - /usr/share/miniconda:/usr/share/miniconda
    steps:
      - name: Provide git and conda
        run: |
          apt-get update -q
          apt-get install -qy --no-install-recommends ca-certificates git
          git config --system safe.directory '*'
          ln -s /usr/share/miniconda/bin/conda /usr/local/bin
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: tests/toolchains/install.sh
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache/${{ matrix.stages }}/${{ github.sha }}
          restore-keys: ccache/${{ matrix.stages }}/
      - name: Build the latest release, for the tests of upgrades
        if: contains(matrix.stages, 'everyday') || matrix.stages == 'thorough'
        run: tests/released/build_release.sh 86b1375a
      - name: Run .ci/run
        env:
          STAGES: ${{ matrix.stages }}
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          # A new tag has no base, and a forced push may have removed it.
          if git cat-file -e "$BASE^{commit}" 2>/dev/null; then export LOCKSTEP_BASE=$BASE; fi
          read -ra stages <<<"$STAGES"
          .ci/run "${stages[@]}"

  bare-system:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        image: ["debian:13", "ubuntu:24.04"]
    container:
      image: ${{ matrix.image }}
      options: --init
      volumes: ["/usr/share/miniconda:/usr/share/miniconda"]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Provide g++ and CMake
        run: PATH=$PATH:/usr/share/miniconda/bin tests/toolchains/install.sh
      - run: tests/run.sh

  # The program's package depends on the libraries of the release that built it.
  packages:
    if: github.ref_type == 'tag'
    needs: [checks, bare-system]
    runs-on: ubuntu-24.04
    strategy:
      matrix:
        debian: [12, 13]
    container:
      image: debian:${{ matrix.debian }}
      volumes: ["/usr/share/miniconda:/usr/share/miniconda"]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Provide g++ and CMake
        run: PATH=$PATH:/usr/share/miniconda/bin tests/toolchains/install.sh
      - run: examples/lockstep/package/build_packages.sh
      - uses: actions/upload-artifact@v6
        with:
          name: packages-debian-${{ matrix.debian }}
          path: build/default/*.deb
          if-no-files-found: error

  image:
    if: github.ref_type == 'tag'
    needs: [checks, bare-system]
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: |
          docker build -t lockstep -f examples/lockstep/package/container/Containerfile .
          docker run --rm lockstep --version
          docker save -o lockstep-image.tar lockstep
      - uses: actions/upload-artifact@v6
        with:
          name: image
          path: lockstep-image.tar
          if-no-files-found: error
