# "make check" on each supported major version of PostgreSQL (contrib/debian/pgversions).
name: check

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: PostgreSQL ${{ matrix.major }}
    runs-on: ubuntu-24.04
    # The Makefile installs Debian's packages. --init reaps the servers that the tests kill.
    container:
      image: debian:trixie
      options: --init --shm-size=1g
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        major: [15, 16, 17, 18, 19]
    env:
      PG_MAJOR: ${{ matrix.major }} # read by contrib/dev/pg-major
      DEBIAN_FRONTEND: noninteractive
    steps:
      # A version that is still in beta is only in a component of its own (-c).
      - name: Add the apt repository of the PostgreSQL project
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git gnupg make postgresql-common
          /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y -c "$PG_MAJOR"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: make check
      - name: Keep the logs of a failure
        if: failure()
        run: find /tmp -path '/tmp/replp2p-check.*' \( -name '*.log' -o -name '*.diffs' -o -name output \) | tar -czf logs.tar.gz -T -
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ matrix.major }}
          path: logs.tar.gz
