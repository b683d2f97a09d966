/*
 * member_functions.c
 *	  SQL functions that control how this node applies the changes of a member: pause_apply(),
 *	  resume_apply() and accept_stamps().
 *
 * They affect this node alone.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "membership/member_name.h"
#include "membership/setup.h"
#include "node/lifecycle/at_commit.h"
#include "node/progress/progress.h"
#include "node/shmem.h"
#include "node/status/events.h"
#include "query/catalog.h"

PG_FUNCTION_INFO_V1(rp_pause_apply);
PG_FUNCTION_INFO_V1(rp_resume_apply);
PG_FUNCTION_INFO_V1(rp_accept_stamps);

/*
 * SQL: like rp_member_is_meant(). Former members are included, since their changes can still
 * arrive.
 */
#define MEANT "$1 IN (node_name, encode(node_id, 'hex')::name)"

/* Raise the ERROR for a name that belongs to no other member. */
static void
member_unknown(RpNode *node, const char *name)
{
	bool self;

	LWLockAcquire(&node->lock, LW_SHARED);
	self = rp_member_is_meant(&node->members[RP_SELF], name);
	LWLockRelease(&node->lock);
	ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
			self ? errmsg("\"%s\" is this node itself", name)
				 : errmsg("there is no member \"%s\"", name),
			errhint("See replp2p.stat_members for the names of this node's peers."));
}

/* Set paused for one member, or for all present members if name is NULL. */
static void
paused_set(RpNode *node, const char *name, bool paused)
{
	RpCatalog catalog;
	RpArg args[] = {rp_arg_name(name), rp_arg_bool(paused)};
	bool changes;
	uint64 n;

	if (name != NULL)
		(void) rp_member_find(node, name);
	rp_catalog_open(&catalog);
	changes = rp_catalog_run("SELECT FROM replp2p.members"
							 " WHERE paused <> $2 AND slot > 0 AND ($1 IS NULL OR " MEANT ")",
							 SPI_OK_SELECT, args, lengthof(args)) > 0;
	n = rp_catalog_run(
		"UPDATE replp2p.members SET paused = $2 WHERE slot > 0 AND ($1 IS NULL OR " MEANT ")",
		SPI_OK_UPDATE, args, lengthof(args));
	rp_catalog_close(&catalog);
	if (n == 0 && name != NULL)
		member_unknown(node, name);
	if (changes)
		rp_event_report_at_commit(node,
								  (RpEvent) {paused ? RP_EVENT_APPLY_PAUSED
													: RP_EVENT_APPLY_RESUMED},
								  "role \"%s\" has %s apply on node \"%s\" for the changes of %s",
								  GetUserNameFromId(GetUserId(), false),
								  paused ? "paused" : "resumed", rp_member_name(node, RP_SELF),
								  name != NULL ? psprintf("node \"%s\"", name) : "all nodes");
	if (paused)
		rp_members_changed_for_apply(node);
	else
		rp_members_changed(node);
}

/* SQL: pause_apply(origin name): stop applying changes of a member; NULL: of all members. */
Datum
rp_pause_apply(PG_FUNCTION_ARGS)
{
	rp_writable_required("replp2p.pause_apply()");
	paused_set(rp_node_required(), PG_ARGISNULL(0) ? NULL : NameStr(*PG_GETARG_NAME(0)), true);
	PG_RETURN_VOID();
}

/* SQL: resume_apply(origin name): apply them again. */
Datum
rp_resume_apply(PG_FUNCTION_ARGS)
{
	rp_writable_required("replp2p.resume_apply()");
	paused_set(rp_node_required(), PG_ARGISNULL(0) ? NULL : NameStr(*PG_GETARG_NAME(0)), false);
	PG_RETURN_VOID();
}

/*
 * Return the greatest stamp in the logs here of members with this name or id; ERROR if there are
 * none.
 */
static P2pStamp
written_stamp_of(RpNode *node, const char *name)
{
	P2pStamp stamp = 0;
	bool found = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		RpMember *member = &node->members[slot];
		RpOriginProgress *progress = &node->progress->origins[slot];

		if (member->status == RP_MEMBER_FREE || !rp_member_is_meant(member, name))
			continue;
		found = true;
		LWLockAcquire(&node->progress->lock, LW_SHARED);
		stamp = Max(stamp, progress->written_stamp);
		LWLockRelease(&node->progress->lock);
	}
	LWLockRelease(&node->lock);
	if (!found)
		member_unknown(node, name);
	return stamp;
}

/*
 * SQL: accept_stamps(node_name name): apply the stored changes of a member although their stamps
 * are too far ahead of group time.
 *
 * Afterwards the stamps of this node, and of every node that applies these changes, are greater
 * than the accepted ones. So from then on this node holds changes of any origin only if their
 * stamps are more than replp2p.max_clock_skew ahead of the greatest accepted stamp.
 */
Datum
rp_accept_stamps(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "node_name");
	RpNode *node;

	rp_writable_required("replp2p.accept_stamps()");
	node = rp_node_required();
	(void) rp_member_find(node, name);
	{
		RpArg args[] = {rp_arg_name(name), rp_arg_int8(written_stamp_of(node, name))};

		rp_catalog_execute(
			"UPDATE replp2p.members SET accepted_stamp = greatest(accepted_stamp, $2)"
			" WHERE slot > 0 AND " MEANT,
			SPI_OK_UPDATE, args, lengthof(args));
	}
	rp_members_changed(node);
	PG_RETURN_VOID();
}
