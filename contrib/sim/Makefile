# contrib/sim: the simulator, linked with the object code of src/core.
#
#   make sim SEED=n            replay one seed, with all that happens
#   make sim SEEDS=from..to    many seeds
#   make plants                at which seed is each planted bug found?
#   make exhaustive OPS=n      all histories of up to n operations, one by one
#   make exhaustive-plants     does that find each of its planted bugs?
#   make terms                 the election of a leader; SEEDS= and DEPTH= say how much is tried
#   make terms-plants          does that notice if one of its rules is broken?
#   make turn                  the turn for schema changes; SEEDS= says how much is tried
#   make turn-search           the same in every order of events
#   make turn-plants           do the random histories notice if one of its rules is broken?
#   make locks                 advisory locks in a group; SEEDS= says how much is tried
#   make locks-plants          does that notice if one of their rules is broken?
#   make parallel              parallel apply with four workers; SEEDS= and PLANT= as above
#   make parallel-plants       does that find each of its planted bugs?
#   make integrity             foreign keys on every node; SEED=, SEEDS= and PLANT= as above
#   make integrity-short       the same with 1,000 seeds, in a build that compiles quickly
#   make integrity-plants      does that find each of its planted bugs?
#   make feed                  the rounds of a feed, and the handover of its node, with their planted bugs
#   make gossip                failure detection and gossip; NODES=, LOSS=, SEED= and HOURS= change the groups
#   make gossip-bytes          the bytes of gossip, as a table for contrib/bench/SCALE.md
#   make gossip-plants         does that notice if a rule of the algorithm is left out?
#
# The exhaustive goals also try clones of a node, waiting commits, the repair and comparison of rows,
# the replicas of tables, rows without a key, and added columns in every order of events.
#
# The Makefile at the top has goals sim, sim-plants, sim-parallel and sim-gossip for these.

CC := $(shell ../../contrib/dev/compiler)
TOP := ../..
CORE := $(TOP)/src/core
BUILD := build

WARNINGS = -Wall -Wextra -Wconversion -Wmissing-prototypes -Wno-missing-field-initializers -Werror
CFLAGS = -std=gnu23 -O2 -g $(WARNINGS) -I$(CORE)
CORE_OBJECTS := $(patsubst $(CORE)/%.c,$(BUILD)/core/%.o,$(sort $(wildcard $(CORE)/*.c)))
SIM_OBJECTS := $(patsubst %.c,$(BUILD)/sim_objects/%.o,$(sort $(wildcard *.c)))
EXHAUSTIVE_OBJECTS := $(patsubst exhaustive/%.c,$(BUILD)/exhaustive_objects/%.o,\
	$(sort $(wildcard exhaustive/*.c)))
SWIM_OBJECTS := $(patsubst swim/%.c,$(BUILD)/swim_objects/%.o,$(sort $(wildcard swim/*.c)))
FOLDERS := $(BUILD)/core $(BUILD)/sim_objects $(BUILD)/exhaustive_objects $(BUILD)/swim_objects

all: $(BUILD)/sim $(BUILD)/exhaustive $(BUILD)/incarnation $(BUILD)/swim $(BUILD)/await $(BUILD)/repair \
		$(BUILD)/verify $(BUILD)/place $(BUILD)/fetch $(BUILD)/keyless $(BUILD)/added $(BUILD)/table_locks \
		$(BUILD)/closure $(BUILD)/commit $(BUILD)/release $(BUILD)/unsent $(BUILD)/ids $(BUILD)/hold

$(BUILD)/core/%.o: $(CORE)/%.c Makefile | $(FOLDERS)
	@$(CC) -std=c23 -O2 -g $(WARNINGS) -MMD -MP -c $< -o $@

$(BUILD)/sim_objects/%.o: %.c Makefile | $(FOLDERS)
	@$(CC) $(CFLAGS) -MMD -MP -c $< -o $@

$(BUILD)/exhaustive_objects/%.o: exhaustive/%.c Makefile | $(FOLDERS)
	@$(CC) $(CFLAGS) -MMD -MP -c $< -o $@

$(BUILD)/swim_objects/%.o: swim/%.c Makefile | $(FOLDERS)
	@$(CC) $(CFLAGS) -I. -MMD -MP -c $< -o $@

$(BUILD)/sim: $(SIM_OBJECTS) $(CORE_OBJECTS)
	@$(CC) $^ -lsodium -o $@

$(BUILD)/exhaustive: $(EXHAUSTIVE_OBJECTS) $(CORE_OBJECTS)
	@$(CC) $^ -lsodium -o $@

$(BUILD)/swim: $(SWIM_OBJECTS) $(BUILD)/sim_objects/random.o $(CORE_OBJECTS)
	@$(CC) $^ -lsodium -o $@

MODEL := model/model.c model/model.h model/seen.c model/seen.h

# with few requests, so that its states are small
# the same
$(BUILD)/incarnation: incarnation/incarnation.c $(MODEL) $(CORE)/p2p_incarnation.c \
		$(CORE)/p2p_buf.c $(CORE)/p2p_types.c $(CORE)/p2p_incarnation.h | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel -DP2P_INCARNATION_EARLIER=2 $(filter %.c,$^) -o $@

# the same
$(BUILD)/await: await/await.c $(MODEL) $(CORE)/p2p_awaited.c $(CORE)/p2p_awaited.h | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel -DP2P_AWAITED_BATCHES=4 $(filter %.c,$^) -o $@

$(BUILD)/repair: repair/repair.c repair/rows.c repair/rows.h repair/state.h $(MODEL) $(CORE_OBJECTS) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c %.o,$^) -lsodium -o $@

$(BUILD)/verify: verify/verify.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/place: place/place.c $(MODEL) $(CORE_OBJECTS) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c %.o,$^) -lsodium -o $@

$(BUILD)/unsent: unsent/unsent.c $(MODEL) $(CORE_OBJECTS) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c %.o,$^) -lsodium -o $@

$(BUILD)/fetch: fetch/fetch.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/keyless: keyless/keyless.c $(MODEL) $(BUILD)/core/p2p_bag.o | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c %.o,$^) -o $@

$(BUILD)/added: added/added.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/commit: commit/commit.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/closure: closure/closure.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/table_locks: closure/table_locks.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/release: release/release.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/ids: ids/ids.c $(MODEL) | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

$(BUILD)/hold: hold/hold.c $(MODEL) $(CORE)/p2p_hold.h | $(FOLDERS)
	@$(CC) $(CFLAGS) -Imodel $(filter %.c,$^) -o $@

TERMS := terms/group.c terms/group.h $(wildcard $(CORE)/*.h) \
	$(patsubst %,$(CORE)/p2p_%.c,terms spoke_terms canvass election_state succession elector reserve voids awaited vector buf types)

$(BUILD)/terms: terms/seeds.c terms/succession.c terms/lines.c terms/spokes.c random.c $(TERMS) | $(FOLDERS)
	@$(CC) $(CFLAGS) -flto -I. -DP2P_MAX_MEMBERS=8 -DP2P_MAX_VOIDS=4 -DP2P_RESERVE_SEQS=3 $(filter %.c,$^) -o $@

$(BUILD)/terms_search: terms/search.c $(MODEL) $(TERMS) | $(FOLDERS)
	@$(CC) $(CFLAGS) -flto -Imodel -DP2P_MAX_MEMBERS=3 -DP2P_MAX_VOIDS=4 -DP2P_RESERVE_SEQS=3 $(filter %.c,$^) -o $@

TURN := turn/group.c turn/group.h $(patsubst %,$(CORE)/p2p_%,turn.c turn.h types.c types.h)

$(BUILD)/turn: turn/seeds.c random.c $(TURN) | $(FOLDERS)
	@$(CC) $(CFLAGS) -flto -I. -DP2P_MAX_MEMBERS=5 $(filter %.c,$^) -o $@

# with short logs and without late messages, so that its states are small
$(BUILD)/turn_search: turn/search.c $(MODEL) $(TURN) | $(FOLDERS)
	@$(CC) $(CFLAGS) -flto -Imodel -DP2P_MAX_MEMBERS=2 -DRECORDS=12 -DMESSAGES=1 $(filter %.c,$^) -o $@

LOCKS := $(wildcard locks/*.[ch]) random.c random.h $(patsubst %,$(CORE)/p2p_%,lock_state.h \
	$(foreach name,locks lock_grants lock_message buf types,$(name).c $(name).h))

$(BUILD)/locks: $(LOCKS) | $(FOLDERS)
	@$(CC) $(CFLAGS) -flto -I. -DP2P_MAX_MEMBERS=3 -DP2P_LOCK_BUCKETS=2 -DP2P_LOCK_MAX_OWED=3 $(filter %.c,$^) -o $@

$(BUILD)/parallel: $(wildcard parallel/*.[ch] $(CORE)/*.h) random.c \
		$(patsubst %,$(CORE)/p2p_%.c,resolve stamp vector buf types) | $(FOLDERS)
	@$(CC) $(CFLAGS) -flto -I. -DP2P_MAX_MEMBERS=3 $(filter %.c,$^) -o $@

INTEGRITY := $(wildcard integrity/*.[ch] $(CORE)/*.h) random.c model/model.c model/model.h \
	$(patsubst %,$(CORE)/p2p_%.c,statements keyset resolve stamp vector buf types)

$(BUILD)/integrity: $(INTEGRITY) | $(FOLDERS)
	@$(CC) $(CFLAGS) -flto -I. -Imodel $(filter %.c,$^) -o $@

# for few seeds, optimizing takes longer than the run
$(BUILD)/integrity_short: $(INTEGRITY) | $(FOLDERS)
	@$(CC) $(CFLAGS) -O0 -g0 -I. -Imodel $(filter %.c,$^) -o $@

$(BUILD)/feed_rounds: feed/rounds.c random.c model/model.c $(wildcard $(CORE)/*.h) \
		$(patsubst %,$(CORE)/p2p_%.c,feed buf types) | $(FOLDERS)
	@$(CC) $(CFLAGS) -I. -Imodel $(filter %.c,$^) -o $@

$(BUILD)/feed_handover: feed/handover.c random.c model/model.c | $(FOLDERS)
	@$(CC) $(CFLAGS) -I. -Imodel $^ -o $@

$(FOLDERS):
	@mkdir -p $@

# SEED=n replays one, SEEDS=from..to runs many; PLANT=name plants a bug
SEEDS = 1..2000
sim: $(BUILD)/sim
	@$(BUILD)/sim $(if $(SEED),--seed=$(SEED),--seeds=$(SEEDS)) $(if $(PLANT),--plant=$(PLANT))

plants: $(BUILD)/sim
	@$(BUILD)/sim --plants

# OPS=5 takes a while; ONLY=setting tries one; MODE= without holding absent keys; PART=3/10
# tries the third tenth of the histories of OPS operations
OPS = 3
MODE = claims
exhaustive: $(BUILD)/exhaustive $(BUILD)/incarnation $(BUILD)/await $(BUILD)/repair \
		$(BUILD)/verify $(BUILD)/place $(BUILD)/fetch $(BUILD)/keyless $(BUILD)/added $(BUILD)/table_locks \
		$(BUILD)/closure $(BUILD)/commit $(BUILD)/release $(BUILD)/unsent $(BUILD)/ids $(BUILD)/hold
	@$(BUILD)/incarnation
	@$(BUILD)/await
	@$(BUILD)/repair
	@$(BUILD)/verify
	@$(BUILD)/unsent
	@$(BUILD)/place
	@$(BUILD)/fetch
	@$(BUILD)/keyless
	@$(BUILD)/added
	@$(BUILD)/closure
	@$(BUILD)/table_locks
	@$(BUILD)/commit
	@$(BUILD)/release
	@$(BUILD)/ids
	@$(BUILD)/hold
	@$(BUILD)/exhaustive ops=$(OPS) $(MODE) $(if $(ONLY),only=$(ONLY)) $(if $(KEYS),keys=$(KEYS)) \
		$(if $(PART),part=$(PART)) \
		$(if $(PLANT),plant=$(PLANT) -v)

exhaustive-plants: $(BUILD)/exhaustive $(BUILD)/incarnation $(BUILD)/await $(BUILD)/repair \
		$(BUILD)/verify $(BUILD)/place $(BUILD)/fetch $(BUILD)/keyless $(BUILD)/added $(BUILD)/table_locks \
		$(BUILD)/closure $(BUILD)/commit $(BUILD)/release $(BUILD)/unsent $(BUILD)/ids $(BUILD)/hold
	@$(BUILD)/incarnation plants
	@$(BUILD)/await plants
	@$(BUILD)/repair plants
	@$(BUILD)/verify plants
	@$(BUILD)/unsent plants
	@$(BUILD)/place plants
	@$(BUILD)/fetch plants
	@$(BUILD)/keyless plants
	@$(BUILD)/added plants
	@$(BUILD)/closure plants
	@$(BUILD)/table_locks plants
	@$(BUILD)/commit plants
	@$(BUILD)/release plants
	@$(BUILD)/ids plants
	@$(BUILD)/hold plants
	@$(BUILD)/exhaustive plants

DEPTH = 8
terms: $(BUILD)/terms $(BUILD)/terms_search
	@$(BUILD)/terms $(subst .., ,$(SEEDS))
	@$(BUILD)/terms_search $(DEPTH)

terms-plants: | $(FOLDERS)
	@terms/plants $(BUILD)/planted terms/seeds.c terms/succession.[ch] terms/lines.[ch] terms/spokes.[ch] random.c random.h $(TERMS)

turn: $(BUILD)/turn
	@$(BUILD)/turn $(subst .., ,$(SEEDS))

turn-search: $(BUILD)/turn_search
	@$(BUILD)/turn_search

turn-plants: | $(FOLDERS)
	@turn/plants $(BUILD)/turn_planted turn/seeds.c random.c random.h $(TURN)

locks: $(BUILD)/locks
	@$(BUILD)/locks $(subst .., ,$(SEEDS))

locks-plants: | $(FOLDERS)
	@locks/plants $(BUILD)/locks_planted $(LOCKS)

parallel: $(BUILD)/parallel
	@$(BUILD)/parallel $(subst .., ,$(SEEDS)) $(PLANT)

parallel-plants: $(BUILD)/parallel
	@$(BUILD)/parallel plants

integrity: $(BUILD)/integrity
	@$(BUILD)/integrity $(or $(SEED),$(subst .., ,$(SEEDS))) $(PLANT)

integrity-short: $(BUILD)/integrity_short
	@$(BUILD)/integrity_short 1 1000

integrity-plants: $(BUILD)/integrity
	@$(BUILD)/integrity plants

feed: $(BUILD)/feed_rounds $(BUILD)/feed_handover
	@for model in $^; do $$model && $$model plants || exit 1; done

gossip: $(BUILD)/swim
	@$(BUILD)/swim $(if $(NODES),nodes=$(NODES)) $(if $(LOSS),loss=$(LOSS)) $(if $(SEED),seed=$(SEED)) \
		$(if $(HOURS),hours=$(HOURS))

gossip-bytes: $(BUILD)/swim
	@$(BUILD)/swim bytes

gossip-plants: $(BUILD)/swim
	@$(BUILD)/swim plants

clean:
	rm -rf $(BUILD)

-include $(wildcard $(BUILD)/*/*.d)

.SECONDARY:
.PHONY: all feed integrity integrity-short integrity-plants locks locks-plants parallel parallel-plants terms terms-plants turn turn-search turn-plants sim plants exhaustive exhaustive-plants gossip gossip-bytes gossip-plants clean
