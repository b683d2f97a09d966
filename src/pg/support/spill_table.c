/*
 * spill_table.c
 *	  A hash table in a spill. Each bucket is a list, and there is at least one for each entry.
 *
 * After an ERROR, the table is as it was before the call.
 */
#include "postgres.h"

#include "port/pg_bitutils.h"

#include "support/hash_table.h"
#include "support/spill_table.h"

#define MIN_BUCKETS 256
/* The buckets shrink when there are more than so many for each entry. */
#define SPARSE 8

/* It precedes each entry. */
typedef struct RpSpillLink
{
	struct RpSpillLink *next;
	uint64 hash;
} Link;

static Link **bucket_of(const RpSpillTable *table, uint64 hash);
static Link **place_of(const RpSpillTable *table, const Link *link);
static void buckets_replace(RpSpillTable *table, uint64 nbuckets);

void *
rp_spill_table_find(const RpSpillTable *table, const void *key)
{
	uint64 hash;

	if (table->count == 0)
		return NULL;
	hash = rp_hash_bucket(key, table->key_size);
	for (Link *link = *bucket_of(table, hash); link != NULL; link = link->next)
	{
		if (link->hash == hash && memcmp(link + 1, key, table->key_size) == 0)
			return link + 1;
	}
	return NULL;
}

void *
rp_spill_table_add(RpSpillTable *table, const void *key)
{
	Link *link;

	if (table->count == table->nbuckets)
		buckets_replace(table, Max(table->nbuckets * 2, MIN_BUCKETS));
	link = rp_spill_alloc(table->spill, sizeof(Link) + table->entry_size);
	link->hash = rp_hash_bucket(key, table->key_size);
	link->next = *bucket_of(table, link->hash);
	*bucket_of(table, link->hash) = link;
	table->count++;
	return memcpy(link + 1, key, table->key_size);
}

void
rp_spill_table_remove(RpSpillTable *table, void *entry)
{
	Link *link = (Link *) entry - 1;

	*place_of(table, link) = link->next;
	table->count--;
	rp_spill_free(link);
}

void *
rp_spill_table_next(const RpSpillTable *table, const void *entry)
{
	const Link *last = entry == NULL ? NULL : (const Link *) entry - 1;
	Link *link = last == NULL ? NULL : last->next;
	uint64 bucket = last == NULL ? 0 : bucket_of(table, last->hash) - table->buckets + 1;

	while (link == NULL && bucket < table->nbuckets)
		link = table->buckets[bucket++];
	return link == NULL ? NULL : link + 1;
}

void *
rp_spill_table_settle(RpSpillTable *table, void *entry)
{
	Link *link = (Link *) entry - 1;
	Size size = sizeof(Link) + table->entry_size;
	Link **place;

	if (!rp_spill_should_move(link))
		return entry;
	place = place_of(table, link);
	*place = rp_spill_move(table->spill, link, size, size);
	return *place + 1;
}

void
rp_spill_table_shrink(RpSpillTable *table)
{
	uint64 enough = pg_nextpower2_64(Max(table->count, MIN_BUCKETS));

	if (table->count == 0)
	{
		rp_spill_free(table->buckets);
		table->buckets = NULL;
		table->nbuckets = 0;
	}
	else if (table->nbuckets > enough * SPARSE || rp_spill_should_move(table->buckets))
		buckets_replace(table, enough);
}

static Link **
bucket_of(const RpSpillTable *table, uint64 hash)
{
	return &table->buckets[hash & (table->nbuckets - 1)];
}

/* Return the pointer that leads to a link. */
static Link **
place_of(const RpSpillTable *table, const Link *link)
{
	Link **place = bucket_of(table, link->hash);

	while (*place != link)
		place = &(*place)->next;
	return place;
}

static void
buckets_replace(RpSpillTable *table, uint64 nbuckets)
{
	RpSpillTable old = *table;

	table->buckets = rp_spill_alloc(table->spill, sizeof(Link *) * nbuckets);
	table->nbuckets = nbuckets;
	for (uint64 i = 0; i < old.nbuckets; i++)
	{
		while (old.buckets[i] != NULL)
		{
			Link *link = old.buckets[i];

			old.buckets[i] = link->next;
			link->next = *bucket_of(table, link->hash);
			*bucket_of(table, link->hash) = link;
		}
	}
	rp_spill_free(old.buckets);
}
