/*
 * world.c
 *	  What surrounds the nodes: time, the network, the trace, and the end of a run that has failed.
 */
#include "world.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "arena.h"
#include "random.h"

#define BASE_TIME INT64_C(1000000000000)

World world;

P2pStamp
node_clock(const Node *node)
{
	int64_t passed = (int64_t) world.tick * world.profile.tick_us + world.jumped_us;

	return BASE_TIME + passed + node->clock_offset + passed * node->clock_drift / 1000000;
}

void
trace(const char *format, ...)
{
	va_list args;

	printf("%6u  ", world.tick);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
}

void
violation(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(world.violation, sizeof(world.violation), format, args);
	va_end(args);
	longjmp(world.stop, 1);
}

void
message_send(Message *m)
{
	if (world.nmessages == MAX_MESSAGES)
		return;
	if (!world.ending && random_chance(&world.network, world.profile.loss))
		return;
	m->sent = world.tick;
	world.messages[world.nmessages++] = *m;
}

void
vector_build(P2pVector *v, const uint32_t *seqs)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (seqs[i] == 0)
			continue;
		v->entries[n].origin = world.origins[i];
		v->entries[n++].seq = seqs[i];
	}
	v->count = n;
}

const P2pVector *
vector_keep(const uint32_t *seqs)
{
	P2pVector v;
	size_t size;
	P2pVector *copy;

	vector_build(&v, seqs);
	size = offsetof(P2pVector, entries) + v.count * sizeof(P2pVectorEntry);
	copy = arena_take(size);
	memcpy(copy, &v, size);
	return copy;
}

uint32_t
vector_seq(const P2pVector *v, uint32_t node)
{
	for (uint32_t i = 0; i < v->count; i++)
	{
		if (v->entries[i].origin.id.bytes[0] == node + 1)
			return (uint32_t) v->entries[i].seq;
	}
	return 0;
}
