/*
 * displaced_queue.c
 *	  The displaced rows of one table that a walk has still to judge, the greatest first.
 *
 * A walk makes further rows due, and these join its queue. So no row is judged while a greater one
 * is due. In a cycle of tables, the walk would otherwise not end: a row returns, displaces its own
 * parent, and becomes an orphan. If the parent were judged before that orphan has made its claim
 * (claims.c), it would return, and everything would begin again.
 *
 * A walk over all rows reads them a few at a time. The queue then has only the rows that are at
 * least as great as the last one read.
 *
 * Called by displaced_follow.c.
 */
#include "postgres.h"

#include "lib/pairingheap.h"

#include "conflict/displaced_due.h"
#include "conflict/displaced_queue.h"
#include "support/hash_table.h"
#include "versions/key_index.h"

/* Rows that a walk over all rows reads at a time. */
#define PAGE_ROWS 64

typedef struct Entry
{
	RpKeyHash hash;
	pairingheap_node node;
	RpDisplacedRow row;
	uint64 read_at; /* RpDisplacedQueue.writes when `row` was read */
	bool is_excluded;
} Entry;

struct RpDisplacedQueue
{
	Oid relid;
	HTAB *entries; /* those in the heap, and the excluded ones */
	pairingheap *heap;
	uint64 writes;
	bool has_pages; /* it has still to read the rows that are less than `last_read` */
	bool has_read;
	RpDisplacedRow last_read;
};

/* The order of rp_displaced_list(). */
static int
row_compare(const RpDisplacedRow *a, const RpDisplacedRow *b)
{
	int order = rp_slot_version_compare(&a->version, &b->version);

	return order != 0 ? order : memcmp(&a->hash, &b->hash, sizeof(RpKeyHash));
}

static int
node_compare(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	return row_compare(&pairingheap_const_container(Entry, node, a)->row,
					   &pairingheap_const_container(Entry, node, b)->row);
}

/* Add rows (RpDisplacedRow *), unless they are there already, or a later page has them. */
static void
rows_add(RpDisplacedQueue *queue, const List *rows)
{
	const ListCell *cell;

	foreach(cell, rows)
	{
		const RpDisplacedRow *row = lfirst(cell);
		Entry *entry;
		bool found;

		if (queue->has_pages && (!queue->has_read || row_compare(row, &queue->last_read) < 0))
			continue;
		entry = hash_search(queue->entries, &row->hash, HASH_ENTER, &found);
		if (found)
			continue;
		*entry = (Entry) {row->hash, .row = *row, .read_at = queue->writes};
		pairingheap_add(queue->heap, &entry->node);
	}
}

/* Add the rows that have these key hashes (RpKeyHash *). */
static void
hashes_add(RpDisplacedQueue *queue, const List *hashes)
{
	const ListCell *cell;

	foreach(cell, hashes)
	{
		if (hash_search(queue->entries, lfirst(cell), HASH_FIND, NULL) == NULL)
			rows_add(queue, rp_displaced_get(queue->relid, *(const RpKeyHash *) lfirst(cell)));
	}
}

static void
page_add(RpDisplacedQueue *queue)
{
	const List *rows =
		rp_displaced_list(queue->relid, queue->has_read ? &queue->last_read : NULL, PAGE_ROWS);

	queue->has_pages = list_length(rows) == PAGE_ROWS;
	queue->has_read = true;
	if (rows != NIL)
		queue->last_read = *(RpDisplacedRow *) llast(rows);
	rows_add(queue, rows);
}

RpDisplacedQueue *
rp_displaced_queue_make(RpOpenRelation *open, bool *is_whole)
{
	RpDisplacedQueue *queue = palloc_object(RpDisplacedQueue);
	const List *due = rp_displaced_due(open, is_whole);

	*queue = (RpDisplacedQueue) {open->map->relid,
								 rp_hash_make("replp2p due rows", CurrentMemoryContext, PAGE_ROWS,
											  sizeof(RpKeyHash), sizeof(Entry)),
								 pairingheap_allocate(node_compare, NULL), .has_pages = *is_whole};
	hashes_add(queue, due);
	return queue;
}

bool
rp_displaced_queue_take(RpDisplacedQueue *queue, RpDisplacedRow *row)
{
	hashes_add(queue, rp_displaced_touched_take(queue->relid));
	for (;;)
	{
		Entry first;

		while (pairingheap_is_empty(queue->heap) && queue->has_pages)
			page_add(queue);
		if (pairingheap_is_empty(queue->heap))
			return false;
		first = *pairingheap_container(Entry, node, pairingheap_remove_first(queue->heap));
		if (first.is_excluded)
			continue;
		(void) hash_search(queue->entries, &first.hash, HASH_REMOVE, NULL);
		*row = first.row;
		if (first.read_at == queue->writes)
			return true;
		rows_add(queue, rp_displaced_get(queue->relid, first.hash));
	}
}

void
rp_displaced_queue_outdate(RpDisplacedQueue *queue)
{
	queue->writes++;
}

void
rp_displaced_queue_exclude(RpDisplacedQueue *queue, RpKeyHash row)
{
	((Entry *) hash_search(queue->entries, &row, HASH_ENTER, NULL))->is_excluded = true;
}
