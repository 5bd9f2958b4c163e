name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        parts: [check fast, slow=1/6, slow=2/6, slow=3/6, slow=4/6, slow=5/6, slow=6/6]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade tests run earlier commits.
          persist-credentials: false
      - name: Build the development container
        run: docker build --file .devcontainer/Dockerfile --tag hearth-dev .
      # Without --privileged, tests that create mount or network namespaces are skipped.
      - name: Run ${{ matrix.parts }}
        run: |
          sudo chown --recursive root: .
          docker run --rm --init --privileged --user root --shm-size 2g --env CI \
            --env HEARTH_FULL_MATRIX=1 \
            --volume "$PWD:/src" --workdir /src hearth-dev .ci/run ${{ matrix.parts }}
      - name: Return the checkout to the runner
        if: always()
        run: sudo chown --recursive "$USER:" .

  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    defaults:
      run:
        working-directory: packaging
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build the image and wait until it is healthy
        run: docker compose up --detach --wait
      - name: Open the setup page, and find its code in the log
        run: |
          curl --fail --silent --show-error --header 'Accept: text/html' http://127.0.0.1:8080/
          docker compose logs | grep 'Setup code'
      - name: Check that data outlives the container, and that the port still leads to it
        run: |
          openssl rand -hex 16 | docker compose exec -T hearth hearth admin user create smoke --password-stdin
          docker compose up --detach --wait --force-recreate
          docker compose exec -T hearth hearth admin user list | grep smoke
          curl --fail --silent --show-error http://127.0.0.1:8080/healthz
      - name: Check for a clean shutdown
        run: |
          docker compose stop
          test "$(docker inspect --format '{{.State.ExitCode}}' "$(docker compose ps --all --quiet)")" = 0
      - if: failure()
        run: docker compose logs
