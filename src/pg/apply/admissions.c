/*
 * admissions.c
 *	  Lets a former leader with void commits learn of new members.
 *
 * Such a node applies nothing of later leaders, but the group can still need its vote. It votes for
 * a transaction only if it stores all that the transaction depends on, which can be the log of a
 * new member. So it registers the admissions in its logs without applying their transactions.
 *
 * The new members get a slot, links and a change log here, and nothing else. The rewind applies
 * the admissions later.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/snapmgr.h"

#include "apply/admissions.h"
#include "apply/choose/ready.h"
#include "membership/membership.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "versions/log_pass.h"

#define INTERVAL_MS 200

static bool
admission_visit(const RpPassItem *item, void *arg)
{
	RpNode *node = arg;
	TupleTableSlot *stored;
	RpMembershipRow row;

	if (item->tag != P2P_TAG_INSERT || rp_pass_map(item->table)->control != RP_CONTROL_MEMBERSHIP ||
		(stored = rp_pass_row(item, item->new_values)) == NULL)
		return true;
	rp_membership_row_read(stored, &row);
	if (row.change == RP_MEMBERSHIP_ADMIT &&
		p2p_origin_equal(&row.author, &node->members[item->version.slot].origin))
		rp_membership_register(node, &row, item->version.seq);
	return true;
}

void
rp_admissions_upkeep(RpNode *node)
{
	static uint64 read_seq[RP_MAX_MEMBERS];
	static RpBackoff pause;

	if (!rp_election_runs(node) || !p2p_election_hides(rp_election(node).state))
		return;
	rp_apply_wake_by(rp_monotonic_us() + INTERVAL_MS * INT64CONST(1000));
	if (rp_election(node).state != P2P_ELECTION_VOID || !rp_backoff_is_due(&pause))
		return;
	rp_backoff_set(&pause, INTERVAL_MS);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		RpOriginProgress log = rp_origin_progress(node, slot);
		uint64 after_seq = Max(read_seq[slot], log.applied_seq);

		if (node->members[slot].status != RP_MEMBER_ADMITTED || log.stored_seq <= after_seq)
			continue;
		StartTransactionCommand();
		PushActiveSnapshot(GetTransactionSnapshot());
		read_seq[slot] = rp_log_pass(node, slot, after_seq, log.stored_seq, admission_visit, node);
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
}
