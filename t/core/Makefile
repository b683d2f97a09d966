# t/core/Makefile: unit tests of src/core, as `make -C t/core check`.
#
# Every t/core/test_*.c is one cmocka program, linked with all of src/core. All
# is built as C23 with the warnings of the core and under ASan and UBSan, into
# t/core/build. Nothing of the server is on the include path.

CC := $(shell ../../contrib/dev/compiler)
TOP := ../..
CORE := $(TOP)/src/core
BUILD := build

CORE_CFLAGS = -std=c23 -g -O1 -fno-omit-frame-pointer \
	-Wall -Wextra -Wconversion -Wmissing-prototypes -Wno-missing-field-initializers -Werror
SANITIZE = -fsanitize=address,undefined -fno-sanitize-recover=all
LIBS = -lcmocka -lsodium

CORE_OBJECTS := $(patsubst $(CORE)/%.c,$(BUILD)/core/%.o,$(sort $(wildcard $(CORE)/*.c)))
PROGRAMS := $(patsubst %.c,$(BUILD)/%,$(sort $(wildcard test_*.c)))

all: $(PROGRAMS)

check: all
	@./run_tests $(PROGRAMS)

$(BUILD)/core/%.o: $(CORE)/%.c Makefile | $(BUILD)/core
	$(CC) $(CORE_CFLAGS) $(SANITIZE) -MMD -MP -c $< -o $@

$(BUILD)/%.o: %.c Makefile | $(BUILD)/core
	$(CC) $(CORE_CFLAGS) $(SANITIZE) -I$(CORE) -MMD -MP -c $< -o $@

$(BUILD)/test_%: $(BUILD)/test_%.o $(CORE_OBJECTS)
	$(CC) $(SANITIZE) $^ $(LIBS) -o $@

$(BUILD)/core:
	mkdir -p $@

clean:
	rm -rf $(BUILD)

-include $(wildcard $(BUILD)/*.d $(BUILD)/core/*.d)

.SECONDARY:
.PHONY: all check clean
