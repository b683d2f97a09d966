/*
 * indexes.c
 *	  Passes the changes in the logs on to the indexes that apply keeps in memory.
 *
 * Each item goes to the tombstones (versions/key_index.c) and to the key sets (key_set_build.c).
 * Items of the own log, and those that a join has copied, also go to the displaced rows
 * (displaced_notes.c).
 *
 * A log is trimmed in whole segments, so it may still hold what has long been stable. This does no
 * harm, with one exception: a change of a table's conflict handler. A version that has seen the
 * change wins over one that has not, even if its stamp is less. Once the change is settled,
 * versions are compared by their stamps only. So items whose transaction has not seen a settled
 * change are left out (rp_item_filter).
 *
 * Called by apply, in a transaction.
 */
#include "postgres.h"

#include "conflict/displaced_notes.h"
#include "conflict/handlers.h"
#include "conflict/indexes.h"
#include "conflict/key_set_build.h"
#include "node/progress/progress.h"
#include "versions/key_index.h"

/* The argument of a pass over another member's log. */
typedef struct ForeignLog
{
	uint64 copied_seq;
} ForeignLog;

/* The argument of a pass over some changes of one transaction: their numbers, ascending. */
typedef struct SomeChanges
{
	const uint64 *numbers;
	int n;
} SomeChanges;

static bool foreign_visit(const RpPassItem *whole, void *arg);
static bool some_visit(const RpPassItem *item, void *arg);

void
rp_foreign_log_index(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, uint64 copied_seq)
{
	ForeignLog log = {copied_seq};

	(void) rp_log_pass(node, slot, after_seq, limit_seq, foreign_visit, &log);
}

/* Index one item of another member's log. */
static bool
foreign_visit(const RpPassItem *whole, void *arg)
{
	RpPassItem left;
	const RpPassItem *item = rp_item_filter(whole, &left);

	if (item == NULL)
		return true;
	rp_keyindex_visit(item, ((ForeignLog *) arg)->copied_seq);
	rp_keysets_visit(item);
	if (item->version.seq <= ((ForeignLog *) arg)->copied_seq)
		rp_displaced_visit(item);
	return true;
}

void
rp_foreign_log_index_some(RpNode *node, int slot, uint64 seq, const uint64 *numbers, int n)
{
	SomeChanges some = {numbers, n};

	(void) rp_log_pass_one(node, slot, seq, some_visit, &some);
}

/* Index the item if it is one of the wanted changes. Return false after the last of these. */
static bool
some_visit(const RpPassItem *item, void *arg)
{
	SomeChanges *some = arg;

	while (some->n > 0 && some->numbers[0] < item->number)
	{
		some->numbers++;
		some->n--;
	}
	if (some->n > 0 && some->numbers[0] == item->number)
	{
		RpPassItem left;
		const RpPassItem *wanted = rp_item_filter(item, &left);

		if (wanted != NULL)
		{
			rp_keyindex_visit(wanted, 0);
			rp_keysets_visit(wanted);
		}
	}
	return some->n > 0;
}

/* Index one item of the own log. */
bool
rp_own_log_index(const RpPassItem *whole, void *arg)
{
	RpPassItem left;
	const RpPassItem *item = rp_item_filter(whole, &left);

	if (item == NULL)
		return true;
	rp_keyindex_visit(item, rp_node_current()->progress->origins[RP_SELF].required_seq);
	rp_keysets_visit(item);
	rp_displaced_visit(item);
	return true;
}
