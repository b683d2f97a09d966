/*
 * skipped.c
 *	  The number of changes that version 0.2 has left out.
 *
 * The nodes still differ after an update, so health() must still report these changes. Their number
 * is in a file, as 8 bytes in the order of the machine. Nothing adds to it (unsendable.c).
 */
#include "postgres.h"

#include "capture/skipped.h"
#include "node/subjects/stats.h"
#include "support/small_file.h"

#define SKIPPED_FILE "skipped"

void
rp_skipped_load(RpNode *node)
{
	uint64 saved;
	int length = rp_file_read(node->dboid, SKIPPED_FILE, &saved, sizeof(saved));

	if (length != sizeof(saved))
		saved = length < 0 ? 0 : 1; /* a damaged file proves one change */
	if (pg_atomic_read_u64(&node->stats->skipped_changes) == 0)
		pg_atomic_write_u64(&node->stats->skipped_changes, saved);
}

void
rp_skipped_reset(RpNode *node)
{
	rp_file_remove(node->dboid, SKIPPED_FILE);
	pg_atomic_write_u64(&node->stats->skipped_changes, 0);
}
