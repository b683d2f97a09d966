# replp2p: peer-to-peer multi-master replication for PostgreSQL
#
#   make, make install, make installcheck, make clean     as any PGXS extension
#   make -f SOURCES/Makefile                              the same in another directory
#   make demo, make demo-stop                             three clusters at work
#   make check                                            each promise once, in minutes
#   make check TESTS=schema                               all quick tests of one subject, or of one file
#   make check-long                                       the other tests that CI runs
#   make check-newest                                     the part of these that runs on PostgreSQL 18
#   make check-full                                       all the rest: models, planted bugs, clang-tidy, long variants
#   make check-update, make check-update FROM=commit      a group is updated from the last release, under load
#   make check-postgres                                   PostgreSQL's own tests on a node of a group
#   make check-tools                                      a group under Patroni, pgBackRest, pg_repack and others
#   make check-apps                                       Django, pg-boss, MediaWiki and Redmine lose their leader
#   make check-power                                      power cuts of the leader and of all nodes, on loop devices (root)
#   make check-container                                  containers form a group, and lose their leader (root)
#   make check-kubernetes                                 the Helm chart, on the cluster that kubectl reaches
#   make check-cassert                                    the tests on a server built with --enable-cassert
#   make check-asan                                       the crossed features on such a server with AddressSanitizer
#   make check-valgrind                                   a few tests on the server with assertions, under Valgrind
#   make coverage                                         which lines and branches the tests reach
#   make matrix, make matrix VERSIONS=18                  every test on each PostgreSQL major (root)
#   make matrix SHORT=1                                   the build and a few tests on each
#   make mixed MAJORS="15 18"                             an upgrade without downtime, with both servers
#   make unit                                             the unit tests of src/core
#   make lint                                             what must stay true of the sources
#   make format                                           format all C files
#   make compile_commands.json                            for editors and other tools
#   make fuzz SECONDS=60                                  libFuzzer on every decoder of foreign bytes
#   make bench                                            figures beside built-in replication and pglogical
#   make sim SEED=n, make sim SEEDS=1..2000               a whole group in one process, replayed from a seed
#   make sim-plants                                       does that find the bugs that are planted in it?
#   make sim-parallel                                     a model of parallel apply, with a million seeds
#   make sim-gossip NODES=50 LOSS=0.3 SEED=n              failure detection and gossip in simulated groups
#   make torture NODES=3 SECONDS=60 NEMESES=all SEED=n    live clusters under faults, and checkers
#   make docs                                             the manual as a site with search; checks its links
#   make deb                                              Debian packages for the servers of this Debian
#   make container, make container PG_MAJOR=15            the image: see contrib/container/build
#   make container-up, make container-down                three nodes in containers, with HAProxy and the console
#   make dist                                             the release for PGXN, a zip file
#
# All but the first two lines work on a bare Debian: they install what is missing.
# Only check-apps needs more: Node.js 26.

OURS = check check-long check-newest check-full check-update check-tools check-apps check-postgres check-cassert check-asan check-valgrind coverage matrix demo demo-stop lint deps unit bench \
	fuzz sim sim-plants sim-terms sim-parallel sim-gossip torture deb dist docs mixed format lint-deps long-deps full-deps compile_commands.json
OURS += container container-up container-down check-container check-kubernetes check-power
ASKED = $(filter $(OURS),$(MAKECMDGOALS))

ifneq ($(ASKED),)

.PHONY: $(OURS)

deps:
	@contrib/dev/install-deps

lint-deps:
	@contrib/dev/install-deps clang-format-19

# TESTS="schema t/rows/operations.pl" chooses subjects and files: see contrib/dev/check
check: deps
	@$(if $(TESTS),$(MAKE) --no-print-directory long-deps)
	@contrib/dev/check $(TESTS)

long-deps:
	@contrib/dev/install-deps clang-format-19 clang-19 clang-tidy-22 libperl-critic-perl shellcheck mkdocs
	@contrib/dev/install-deps postgresql-$$(contrib/dev/pg-major)-repack || echo "pg_repack is not tested"

check-long: long-deps
	@status=0; contrib/dev/check --long $(TESTS) || status=$$?; \
	$(if $(TESTS),,for step in check-newest lint-new; do contrib/dev/$$step || status=$$?; done;) exit $$status

check-newest: long-deps
	@contrib/dev/check-newest $(TESTS)

full-deps: long-deps lint-deps
	@contrib/dev/install-deps chromium-driver fonts-dejavu-core

check-full: full-deps
	@release=$$(contrib/dev/release-source) && RP_RELEASE_SOURCE=$$release contrib/dev/check --full $(TESTS)

check-update: deps
	@release=$$(contrib/dev/release-source $(FROM)) && \
	{ [ -n "$$release" ] || { echo 'replp2p: there is no release yet: name a commit with FROM=' >&2; exit 2; }; } && \
	RP_RELEASE_SOURCE=$$release contrib/dev/check upgrade/from_release

check-tools:
	@major=$$(contrib/dev/pg-major) && contrib/dev/install-deps patroni etcd-server python3-etcd pgbackrest pgbouncer haproxy \
		postgresql-$$major-repack postgresql-$$major-partman postgresql-$$major-cron postgresql-$$major-postgis-3 \
		postgresql-$$major-postgis-3-scripts postgresql-$$major-pglogical default-jdk-headless libpostgresql-jdbc-java
	@contrib/dev/check --tools

check-apps:
	@apps=$$(t/apps/install) && RP_APPS=$$apps JOBS=$(or $(JOBS),1) contrib/dev/check --apps

check-power:
	@contrib/dev/install-deps e2fsprogs mount
	@contrib/dev/with-disks contrib/dev/check --power

container:
	@contrib/container/build

container-up container-down:
	@contrib/container/compose $(@:container-%=%)

check-container:
	@contrib/container/check

check-kubernetes:
	@contrib/helm/check

# Server, psql and tests must have the same minor version, so the server is built from the same sources.
check-postgres: deps
	@server=$$(contrib/dev/cassert-server) && source=$$(contrib/dev/server-source) && \
	PG_CONFIG=$$server RP_SERVER_SOURCE=$$source contrib/dev/check postgres/regress postgres/isolation \
		postgres/regress_leader postgres/isolation_leader

# RP_TABLES: a random part of the crossed features. All of them take hours on this server.
check-cassert: deps
	@server=$$(contrib/dev/cassert-server) && \
	PG_CONFIG=$$server RP_TABLES=$(or $(RP_TABLES),40) contrib/dev/check $(or $(TESTS),--all --server)

# The server frees its memory by contexts, or not at all. So leaks are not reported.
check-asan: deps
	@server=$$(contrib/dev/cassert-server --asan) && PG_TEST_TIMEOUT_DEFAULT=900 \
	ASAN_OPTIONS=detect_leaks=0:abort_on_error=1:detect_stack_use_after_return=0:malloc_context_size=2:quarantine_size_mb=32 \
	PG_CONFIG=$$server contrib/dev/check $(or $(TESTS),--full crossing)

check-valgrind: deps
	@server=$$(contrib/dev/cassert-server) && PG_CONFIG=$$server contrib/dev/check --valgrind $(or $(TESTS),--short)

coverage: full-deps
	@contrib/dev/install-deps clang libclang-rt-dev llvm
	@contrib/dev/check --coverage $(or $(TESTS),--all --server)

matrix:
	@contrib/dev/matrix $(if $(SHORT),--short) $(VERSIONS)

mixed:
	@contrib/dev/mixed $(MAJORS)

unit: deps
	@$(MAKE) --no-print-directory -C t/core check

# WITHOUT=sources_are_formatted leaves out that lint
lint: $(if $(filter sources_are_formatted,$(WITHOUT)),,lint-deps)
	@set -e; for proof in $(filter-out $(WITHOUT:%=contrib/lint/%),$(sort $(wildcard contrib/lint/*))); do $$proof; done

format: lint-deps
	@contrib/dev/format

compile_commands.json: deps
	@contrib/dev/compile-commands >$@

docs:
	@contrib/dev/install-deps mkdocs
	@contrib/dev/docs-site

fuzz:
	@contrib/dev/install-deps clang libclang-rt-dev
	@$(MAKE) --no-print-directory -C contrib/fuzz fuzz

demo: deps
	@contrib/demo/demo

bench: deps
	@contrib/bench/run

sim: deps
	@$(MAKE) --no-print-directory -C contrib/sim sim

sim-plants: deps
	@$(MAKE) --no-print-directory -C contrib/sim plants

sim-terms: deps
	@$(MAKE) --no-print-directory -C contrib/sim terms terms-plants

sim-parallel: deps
	@$(MAKE) --no-print-directory -C contrib/sim parallel parallel-plants SEEDS=$(or $(SEEDS),1..1000000)

sim-gossip: deps
	@$(MAKE) --no-print-directory -C contrib/sim gossip

torture: deps
	@TORTURE_SECONDS=$(SECONDS) contrib/torture/run

demo-stop:
	@contrib/demo/demo --stop

deb:
	@contrib/dev/install-deps build-essential debhelper postgresql-server-dev-all
	@contrib/dev/install-deps "$$(contrib/dev/compiler --package)"
	@contrib/debian/build

# of the last commit, since PGXN wants what is under version control
dist:
	@version=$$(sed -n "s/^default_version = '\(.*\)'/\1/p" replp2p.control) && \
	git archive --format=zip --prefix=replp2p-$$version/ -o replp2p-$$version.zip HEAD && \
	echo "replp2p: made replp2p-$$version.zip"

# any other goal beside ours
$(filter-out $(OURS),$(MAKECMDGOALS)):
	@$(MAKE) --no-print-directory $@

else

# In a build in another directory, TOP is the path of the sources with a slash. Otherwise it is empty.
# PGXS defines srcdir too late for the lists below.
TOP := $(patsubst ./,,$(if $(VPATH),$(VPATH:%/=%)/,$(dir $(firstword $(MAKEFILE_LIST)))))
# the files that match these patterns, relative to the sources
sources = $(patsubst $(TOP)%,%,$(wildcard $(addprefix $(TOP),$1)))

EXTENSION = replp2p
MODULE_big = replp2p
DATA = $(call sources,sql/replp2p--*.sql)
DOCS = $(call sources,contrib/docs/*)

CORE_OBJS = $(patsubst %.c,%.o,$(call sources,src/core/*.c))
PG_OBJS = $(patsubst %.c,%.o,$(call sources,src/pg/*.c src/pg/*/*.c src/pg/*/*/*.c))
OBJS = $(CORE_OBJS) $(PG_OBJS)
CLI = src/cli/replp2p
CLI_OBJS = $(patsubst %.c,%.o,$(call sources,src/cli/*.c))

REGRESS = $(patsubst sql/%.sql,%,$(call sources,sql/[0-9]*.sql))
# the expected output is sorted as in the C locale
NO_LOCALE = 1

# WARNINGS= builds with a compiler that knows warnings we have not met yet; also as an
# environment variable, for packagers
WARNINGS ?= -Wall -Wextra -Wmissing-prototypes -Wno-unused-parameter \
	-Wno-missing-field-initializers -Wno-sign-compare -Werror
PG_CPPFLAGS = -I$(TOP)src/core -I$(TOP)src/pg -I$(shell $(PG_CONFIG) --includedir) $(EXTRA_CPPFLAGS)
PG_CFLAGS = $(WARNINGS)
SHLIB_LINK = -lpq -lsodium -llz4
PRECOMPILED = contrib/dev/precompiled.h
EXTRA_CLEAN = t/client/build t/core/build $(DEPFILES) $(PRECOMPILED).gch $(CLI) $(CLI_OBJS)

PG_CONFIG ?= pg_config
PGXS := $(shell $(PG_CONFIG) --pgxs 2>/dev/null)
ifeq ($(wildcard $(PGXS)),)
$(error the server's development files are missing: "make deps" installs them, or set PG_CONFIG)
endif
# Nothing here is worth inlining by the JIT compiler, and its bitcode would double the time of a build.
override with_llvm = no
include $(PGXS)

ifneq ($(TOP),)
# With the VPATH of PGXS, make would also use the objects of a build in the sources.
override srcdir := $(TOP:%/=%)
override VPATH =
vpath %.c $(TOP)
vpath %.control $(TOP)
FOLDERS = $(sort $(dir $(OBJS) $(CLI_OBJS) $(PRECOMPILED)))
$(OBJS) $(CLI_OBJS) $(PRECOMPILED).gch: | $(FOLDERS)
$(FOLDERS):
	@$(MKDIR_P) $@
endif

# The server's own compiler can be too old. CC=... on the command line chooses another one.
ifneq ($(origin CC),command line)
CC := $(shell $(TOP)contrib/dev/compiler)
ifeq ($(CC),)
$(error no compiler for C23 was found)
endif
endif
# The server's options and attributes are those of its own compiler.
ifneq ($(findstring clang,$(CC)),)
override CFLAGS += -Wno-unknown-warning-option -Wno-ignored-optimization-argument \
	-Wno-ignored-attributes -Wno-cast-function-type-strict
endif

# The server's headers of version 15 are no valid C23.
override CFLAGS += -std=gnu23
ifeq ($(MAJORVERSION),15)
$(PG_OBJS) $(PRECOMPILED).gch: private override CFLAGS += -std=gnu17
endif

# The tests and the demo build in a third of the time, with QUICK="-O1 -g0" for example. These options
# replace the server's -O2 and -g, and the common headers are compiled once.
ifdef QUICK
override CFLAGS += $(QUICK) -pipe
$(OBJS) $(PRECOMPILED).gch: $(TOP)Makefile
$(PG_OBJS): $(PRECOMPILED).gch
$(PG_OBJS): private override CPPFLAGS += -include $(PRECOMPILED)
$(PRECOMPILED).gch: $(TOP)$(PRECOMPILED)
	$(CC) $(CFLAGS) $(CPPFLAGS) -x c-header -c -o $@ $<
endif

# The program. PGXS cannot build a PROGRAM beside a MODULE_big.
all: $(CLI)
$(CLI): $(CLI_OBJS) src/core/p2p_hubs.o src/core/p2p_version.o
	$(CC) $(CFLAGS) -pthread $^ -L$(pkglibdir) $(LDFLAGS) $(LDFLAGS_EX) \
		-lpgfeutils -lpgcommon -lpgport -lpq -lmicrohttpd -lsodium -lm -o $@
src/cli/files.o: $(wildcard $(TOP)src/cli/queries/* $(TOP)src/cli/console/*)

install: install-cli
uninstall: uninstall-cli
.PHONY: install-cli uninstall-cli
install-cli: $(CLI)
	$(MKDIR_P) '$(DESTDIR)$(bindir)' '$(DESTDIR)$(mandir)/man1' '$(DESTDIR)$(datadir)/replp2p'
	$(INSTALL_PROGRAM) $(CLI) '$(DESTDIR)$(bindir)/'
	$(INSTALL_DATA) $(TOP)$(CLI).1 '$(DESTDIR)$(mandir)/man1/'
	$(INSTALL_DATA) $(TOP)$(CLI).bash '$(DESTDIR)$(datadir)/replp2p/'
uninstall-cli:
	rm -f '$(DESTDIR)$(bindir)/replp2p' '$(DESTDIR)$(mandir)/man1/replp2p.1' \
		'$(DESTDIR)$(datadir)/replp2p/replp2p.bash'

# Install DOCS in a folder of our own, because other extensions may have files of the same names.
# MODULEDIR would move DATA, too.
docmoduledir = extension/$(EXTENSION)

# PGXS installs DOCS without their path in the sources, but looks for them with it here.
uninstall: uninstall-docs
.PHONY: uninstall-docs
uninstall-docs:
	rm -f $(addprefix '$(DESTDIR)$(docdir)/$(docmoduledir)'/, $(notdir $(DOCS)))

# Debian's PGXS tracks no header dependencies
DEPFILES = $(OBJS:.o=.d) $(CLI_OBJS:.o=.d) $(PRECOMPILED).d
override CPPFLAGS += -MMD
-include $(DEPFILES)
# a header that no longer exists: compile the files that included it again
$(TOP)src/%.h: ;

endif
