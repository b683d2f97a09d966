/*
 * skipped.c
 *	  Counts the changes that capture could not replicate.
 *
 * The nodes still differ after a restart, so health() must still report these changes. Capture
 * cannot write to tables. It keeps the count in a file, as 8 bytes in the order of the machine. The
 * first change is saved at once. So a crash can make the count inexact, but never zero.
 */
#include "postgres.h"

#include "capture/skipped.h"
#include "node/subjects/stats.h"
#include "support/small_file.h"

#define SKIPPED_FILE "skipped"

static uint64 saved = 0; /* what capture has last read or written */

void
rp_skipped_load(RpNode *node)
{
	int length = rp_file_read(node->dboid, SKIPPED_FILE, &saved, sizeof(saved));

	if (length != sizeof(saved))
		saved = length < 0 ? 0 : 1; /* a damaged file proves one change */
	if (pg_atomic_read_u64(&node->stats->skipped_changes) == 0)
		pg_atomic_write_u64(&node->stats->skipped_changes, saved);
}

void
rp_skipped_count(RpNode *node)
{
	if (pg_atomic_fetch_add_u64(&node->stats->skipped_changes, 1) == 0)
		saved = 0; /* a reset has removed the file */
	if (saved == 0)
		rp_skipped_save(node);
}

void
rp_skipped_save(RpNode *node)
{
	uint64 count = pg_atomic_read_u64(&node->stats->skipped_changes);

	if (count != saved)
		rp_file_write(node->dboid, SKIPPED_FILE, &count, sizeof(count));
	saved = count;
}

/* In this order, the file of a later change is never removed. */
void
rp_skipped_reset(RpNode *node)
{
	rp_file_remove(node->dboid, SKIPPED_FILE);
	pg_atomic_write_u64(&node->stats->skipped_changes, 0);
}
