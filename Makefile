# All tools live in .venv. The stamp files in it record what is installed.
.DEFAULT_GOAL := help
.PHONY: help setup setup-dev serve demo demo-cluster quick test test-slow format check bench screens tables translations docs dist wheel soak chaos coverage mutate lock lock-debian

PYTHON ?=
ARGS ?=
# Some systems have these names in their environment. Only the command line sets them.
ARCH :=
BASE :=
FORM :=
FROM :=
OPTIONS :=
PART :=
PATHS :=
SHARD :=
SUBJECT :=
# EXTRA_VENV=NAME uses a second environment, .venv/NAME, to test with another PYTHON.
VENV := .venv$(EXTRA_VENV:%=/%)
BIN := $(VENV)/bin
export PYRIGHT_PYTHON_IGNORE_WARNINGS := 1
# Go's compiler, tsc and the linter need less CPU time if they collect garbage less often.
export GOGC ?= 400
# Keep bytecode: without it, each start of Python compiles all modules again.
unexport PYTHONDONTWRITEBYTECODE
RUN := $(VENV)/.stamp-run
DEV := $(VENV)/.stamp-dev
DOCS := $(VENV)/.stamp-docs
WEB := hearth/web/dist/.stamp
WEB_SOURCES := $(shell find hearth/web/src hearth/web/public -type f) \
	$(wildcard hearth/web/*.json hearth/web/*.ts hearth/web/*.html)

help:
	@echo "make serve   install what is missing and start Hearth; options: ARGS='--listen 0.0.0.0:8080'"
	@echo "make demo    start a temporary server with a demo community; options: ARGS='--port 9000'"
	@echo "make test    run the fast tests; a selection: ARGS='tests/unit -k config'"
	@echo ""
	@echo "make demo-cluster  start the demo on three nodes, with PostgreSQL, Cassandra, Valkey and S3"
	@echo "make test-slow  run the slow tests; a selection: SUBJECT='voice cluster' or PART=gate"
	@echo "make quick   run tests of any tier, installing no programs: ARGS='tests/unit/server/test_config.py'"
	@echo "make format  format the server and the web client"
	@echo "make check   check format, lint, style and types"
	@echo "make tables  write the generated pages of the documentation"
	@echo "make translations  update the catalogs; list what a language lacks: ARGS=ru"
	@echo "make setup   install Hearth into .venv and build the web client"
	@echo "make docs    build the documentation site into site/"
	@echo "make dist    build what this machine can into dist/; fewer: ARCH=amd64 FORM=executable"
	@echo "make wheel   build only the wheel and the source archive"
	@echo "make bench   measure speed and memory; only the README's figures: ARGS=headline"
	@echo "make screens  write contact sheets of the client to build/screens/; one device: ARGS=phone"
	@echo "make soak    run the hour-long tests and fuzzing"
	@echo "make chaos   inject faults into a full cluster; options: ARGS='--seed 1 --rounds 100'"
	@echo "make coverage  list changed branches that no test enters; options: BASE=HEAD~3 ARGS=tests/actions"
	@echo "make mutate  check that the tests catch weakened guards; each changed clause: ARGS='--base main'"
	@echo "make lock    update the lock files after a change of dependencies; newer versions: UPGRADE=1"
	@echo "make lock-debian  pin the newest versions of Debian's packages for make dist"

setup: $(RUN) $(WEB)

setup-dev: $(DEV) $(WEB)

# Start over if the environment's Python is gone, or is not the one that PYTHON names.
.PHONY: $(shell PYTHON='$(PYTHON)' packaging/venv.sh check $(VENV) 2>/dev/null || echo $(RUN))

$(RUN): pyproject.toml packaging/setup.sh packaging/bootstrap.lock packaging/requirements.lock
	@PYTHON='$(PYTHON)' packaging/setup.sh run
	@touch $@

$(DEV): $(RUN) packaging/requirements-dev.lock
	@packaging/setup.sh dev
	@touch $@

# The web client. Without Node the server still runs, and its page says why there is no client.
$(WEB): $(RUN) packaging/requirements-web.lock packaging/build_web.py $(WEB_SOURCES)
	@packaging/setup.sh web
	@mkdir -p $(@D) && touch $@

$(DOCS): $(RUN) packaging/requirements-docs.lock
	@packaging/setup.sh docs
	@touch $@

serve: $(RUN) $(WEB)
	@exec $(BIN)/hearth serve $(ARGS)

demo: $(RUN) $(WEB)
	@exec $(BIN)/python -m tests.demo $(ARGS)

demo-cluster: $(DEV) $(WEB)
	@packaging/test-deps.sh cluster
	@exec $(BIN)/python -m tests.demo --cluster $(ARGS)

# Workers pay off for the whole run only: each of them takes seconds to start.
# ARGS therefore replaces them, and OPTIONS keeps them.
test: $(DEV) $(WEB)
	@packaging/test-deps.sh fast
	@$(BIN)/pytest -q --tier=fast $(OPTIONS) $(or $(ARGS),-n auto)

# Three workers fill two cores. A fourth only prolongs calls and clusters, whose load is steady.
# Only a heavy test of packages needs the image, whose build takes minutes.
test-slow: $(DEV) $(WEB)
	@packaging/test-deps.sh $(or $(filter gate,$(PART)),slow)
	@$(if $(findstring packages,$(or $(SUBJECT)$(ARGS)$(PART:heavy=),packages)),packaging/test-image.sh || true)
	@$(BIN)/pytest -q --tier=slow --retry-alone $(SUBJECT:%=--subject=%) $(SHARD:%=--shard=%) \
		$(PART:%=--part=%) $(FROM:%=--from-file=%) $(OPTIONS) $(or $(ARGS),-n 3)

quick: $(DEV) $(if $(findstring tests/e2e,$(ARGS)),$(WEB))
	@$(BIN)/pytest -q $(or $(ARGS),--tier=fast tests/unit tests/actions --ignore=tests/unit/tooling/test_web_client.py)

format: $(DEV) $(WEB)
	@$(BIN)/ruff format $(ARGS)
	@$(BIN)/ruff check --fix $(ARGS)
	@$(BIN)/python packaging/build_web.py format

soak: $(DEV) $(WEB)
	@packaging/test-deps.sh slow
	@HEARTH_SOAK=1 $(BIN)/pytest -q --tier=soak --timeout=0 $(SUBJECT:%=--subject=%) $(ARGS)

chaos: $(DEV) $(WEB)
	@packaging/test-deps.sh slow
	@$(BIN)/python -m tests.support.cluster.chaos $(ARGS)

# Pyright takes the longest and uses one core, so the other checks run beside it.
check: $(DEV) $(WEB)
	@$(BIN)/ruff format --check .
	@$(BIN)/ruff check .
	@$(BIN)/pyright $(ARGS) & types=$$!; \
		$(BIN)/pytest -q --tier=style tests/lint && \
		$(BIN)/python packaging/build_web.py check && \
		$(BIN)/python packaging/build_web.py lint; \
		others=$$?; wait $$types && exit $$others

coverage: $(DEV) $(WEB)
	@$(BIN)/python -m tests.branches $(BASE:%=--base=%) $(PATHS:%=--path=%) -- $(or $(ARGS),--tier=fast -n auto)

mutate: $(DEV) $(WEB)
	@$(BIN)/python -m tests.mutation $(ARGS)

bench: $(DEV)
	@$(BIN)/python perf/run.py $(ARGS)

screens: $(DEV) $(WEB)
	@packaging/test-deps.sh fast
	@$(BIN)/python -m tests.screens $(ARGS)

translations: $(DEV)
	@$(BIN)/python -m tests.translations $(ARGS)

tables: $(DEV)
	@for page in api errors events compatibility web_types export_settings upgrade_notes access_table; do \
		PYTHONPATH=. $(BIN)/python tests/unit/docs/test_$$page.py || exit 1; done
	@$(BIN)/python -m hearth.config >config.example.toml
	@$(BIN)/python -m hearth.config page >docs/reference/configuration.md
	@$(BIN)/python -m tests.compatibility.inventory
	@$(BIN)/python -m tests.contract.dumps
	@$(BIN)/python -m tests.translations
	@$(BIN)/python perf/run.py --render

docs: $(DOCS)
	@$(BIN)/zensical build --clean --strict

dist: $(RUN) $(WEB)
	@packaging/setup.sh release build $(ARCH:%=--arch %) $(FORM:%=--form %) \
		$(if $(SIGNING_KEY),--key "$(SIGNING_KEY)") $(ARGS)

wheel: $(RUN) $(WEB)
	@$(BIN)/hatchling build

lock: $(RUN)
	@UPGRADE='$(UPGRADE)' packaging/setup.sh lock

lock-debian: $(RUN)
	@packaging/setup.sh release lock
