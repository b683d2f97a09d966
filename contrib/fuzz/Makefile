# contrib/fuzz/Makefile: every decoder of foreign bytes, under ASan and UBSan.
#
#   make -C contrib/fuzz check          replay corpus and seeds (no fuzzer needed)
#   make -C contrib/fuzz fuzz SECONDS=60 [RUNS=10000000]      libFuzzer; see ./run
#
# src/core is compiled here again: the fuzzer wants its own instrumentation.

CC := $(shell ../../contrib/dev/compiler)
CLANG = clang
TOP := ../..
CORE := $(TOP)/src/core
BUILD := build
SECONDS = 60
RUNS = 0

CORE_SOURCES := $(sort $(wildcard $(CORE)/*.c))
DECODERS := decoders.c $(wildcard decode_*.c)
CFLAGS = -std=gnu23 -g -O1 -fno-omit-frame-pointer -Wall -Wextra -Wmissing-prototypes -Werror -I$(CORE)
SANITIZE = -fsanitize=address,undefined -fno-sanitize-recover=all
LIBS = -lsodium -llz4
HEADERS := decoders.h $(wildcard $(CORE)/*.h)

check: $(BUILD)/replay $(BUILD)/seeds
	@rm -rf $(BUILD)/corpus && mkdir -p $(BUILD)/corpus
	@for packed in corpus/*.tar.gz; do [ ! -f $$packed ] || tar -xzf $$packed -C $(BUILD)/corpus; done
	@$(BUILD)/seeds $(BUILD)/corpus
	@$(BUILD)/replay $(BUILD)/corpus

fuzz: $(BUILD)/fuzz $(BUILD)/seeds $(BUILD)/replay
	@./run $(SECONDS) $(RUNS)

$(BUILD)/replay: replay.c $(DECODERS) $(CORE_SOURCES) $(HEADERS) | $(BUILD)
	$(CC) $(CFLAGS) $(SANITIZE) replay.c $(DECODERS) $(CORE_SOURCES) $(LIBS) -o $@

$(BUILD)/seeds: seeds.c $(DECODERS) $(CORE_SOURCES) $(HEADERS) | $(BUILD)
	$(CC) $(CFLAGS) $(SANITIZE) seeds.c $(DECODERS) $(CORE_SOURCES) $(LIBS) -o $@

# -O2: executions per second are the point
$(BUILD)/fuzz: target.c $(DECODERS) $(CORE_SOURCES) $(HEADERS) | $(BUILD)
	$(CLANG) $(CFLAGS) -O2 -fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all \
		target.c $(DECODERS) $(CORE_SOURCES) $(LIBS) -o $@

$(BUILD):
	mkdir -p $@

clean:
	rm -rf $(BUILD)

.PHONY: check fuzz clean
