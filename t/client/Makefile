# t/client: programs with which the TAP tests play a stranger or a hostile member.
#
# contrib/dev/check builds them after the extension, because they are linked with its objects of src/core.

CC := $(or $(RP_CC),$(shell ../../contrib/dev/compiler))
CORE := ../../src/core
PG_CONFIG ?= pg_config

CFLAGS = -std=c23 -D_GNU_SOURCE -O1 -Wall -Wextra -Werror -I$(CORE) \
	-I$(shell $(PG_CONFIG) --includedir) -I/usr/include/postgresql
# the objects of the core were compiled with the options of the server
LIBS = -L$(shell $(PG_CONFIG) --libdir) -lpq -lsodium $(filter -fsanitize=%,$(shell $(PG_CONFIG) --cflags))
CORE_OBJECTS := $(patsubst %.c,%.o,$(wildcard $(CORE)/*.c))

all: $(patsubst %.c,build/%,$(wildcard *.c))

build/%: %.c tool.h $(CORE_OBJECTS)
	@mkdir -p build
	$(CC) $(CFLAGS) $< $(CORE_OBJECTS) $(LIBS) -o $@

clean:
	rm -rf build

.PHONY: all clean
