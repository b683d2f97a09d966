/*
 * arena.c
 *	  The memory of one run.
 *
 * A run takes memory from one large block and never frees any. The next run starts at the beginning
 * of the block again.
 */
#include "arena.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_SIZE ((size_t) 64 * 1024 * 1024)

static uint8_t arena[ARENA_SIZE] __attribute__((aligned(16)));
static size_t used;

void *
arena_take(size_t size)
{
	void *memory = arena + used;

	size = (size + 15) & ~(size_t) 15;
	if (used + size > ARENA_SIZE)
	{
		fprintf(stderr, "sim: the arena is full\n");
		abort();
	}
	used += size;
	memset(memory, 0, size);
	return memory;
}

void
arena_reset(void)
{
	used = 0;
}
