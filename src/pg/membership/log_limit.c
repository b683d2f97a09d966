/*
 * log_limit.c
 *	  Evicts a member that is down and would fill the disks of the others: replp2p.log_limit_action.
 *
 * The members keep every transaction that some member has not applied. With log_limit_action =
 * drop_member, that member is evicted when the data kept for it reaches replp2p.max_log_size. It
 * can join again with its rows, by rejoin(). Other data in the logs does not count, because the
 * eviction would not free it.
 *
 * Only members that no node can reach are evicted, and only by nodes that have contact with a
 * majority. Otherwise two parts of a partitioned group would evict each other, and be two groups
 * forever. Several nodes can evict the same member at the same time, which does no harm. A member
 * that runs, but does not apply, is left to the administrator. health() says which member was
 * evicted: this node notes that in members.dropped_at.
 */
#include "postgres.h"

#include "log/changelog.h"
#include "membership/log_limit.h"
#include "membership/majority.h"
#include "membership/membership.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "support/settings.h"

#define BYTES_PER_MB (1024 * 1024)

/* Return the member that is down and keeps more bytes on this disk than the limit, or -1. */
static int
member_choose(const RpNodeView *view, uint64 limit)
{
	uint64 *kept = palloc0_array(uint64, view->nmembers);
	int greatest = -1;

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpMember *origin = &view->members[slot].m;
		const RpOriginProgress *progress = &view->members[slot].progress;
		uint64 lacks;
		int laggard = rp_view_log_laggard(view, slot, &lacks);

		if (laggard <= RP_SELF || rp_view_member_state(view, laggard) != RP_STATE_UNREACHABLE)
			continue;
		kept[laggard] +=
			rp_log_bytes_kept(view->dboid, &origin->origin, progress->stored_seq - lacks);
		if (kept[laggard] > limit && (greatest < 0 || kept[laggard] > kept[greatest]))
			greatest = laggard;
	}
	pfree(kept);
	return greatest;
}

void
rp_log_limit_enforce(RpNode *node, const RpNodeView *view)
{
	uint64 limit = (uint64) rp_max_log_size_mb * BYTES_PER_MB;
	int laggard;
	RpMembershipRow row;
	RpIdentity *me;

	if (rp_log_limit_action != RP_LOG_LIMIT_DROP_MEMBER || view->status != RP_NODE_ACTIVE ||
		rp_view_log_bytes(view) <= limit || !rp_majority_is_reachable(node))
		return;
	laggard = member_choose(view, limit);
	if (laggard < 0)
		return;
	LWLockAcquire(&node->lock, LW_SHARED);
	rp_membership_row_begin(&row, RP_MEMBERSHIP_EVICT, &node->members[laggard]);
	LWLockRelease(&node->lock);
	me = rp_secret_alloc(sizeof(RpIdentity));
	rp_identity_read(node->dboid, me);
	row.reason = "it is down, and the change logs for it exceed replp2p.max_log_size";
	rp_membership_add(node, me, &row);
	(void) rp_catalog_execute(
		"UPDATE replp2p.members SET dropped_at = pg_catalog.now() WHERE slot = $1", SPI_OK_UPDATE,
		(RpArg[]) {rp_arg_int4(laggard)}, 1);
	ereport(LOG,
			errmsg("evicted node \"%s\", because it is down, and the change logs that are kept for "
				   "it exceed replp2p.max_log_size",
				   row.name),
			errhint("It can join again with its rows: call replp2p.rejoin() there with an "
					"invite."));
}
