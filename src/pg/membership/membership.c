/*
 * membership.c
 *	  The signed membership log (table replp2p.membership), and the effect of each of its rows on
 *	  this node (table replp2p.members).
 *
 * In each row a member, the author, publishes one change of a node, the subject. Rows are only
 * added, never changed or deleted. They travel in the author's own stream like any other insert. So
 * a node that applies an admission has applied everything that the author had, and knows the new
 * member before any transaction that depends on it arrives.
 *
 * Who may publish what:
 *
 *	  change     author           subject      effect on this node
 *	  'c' create the first node   itself       its slot; slot 0 on itself
 *	  'a' admit  a member         the joiner   a free slot and a replication origin
 *	  'd' dsn    a member         itself       another dsn, unless a newer one is known
 *	  'l' leave  a member         itself       status left; slot and name stay
 *	  'e' evict  a member         another      status evicted, unless it has left; the same stays
 *	  'f' freeze a member         a former     none directly: evict.c computes the cuts
 *								  member
 *	  'g' give   a member         another      none directly: sequences/numbers.c assigns the
 *	  't' take   a member         a former     sequence numbers. An admission gives some, too
 *								  member
 *	  'r' role   a member         any member   its role, unless a later change of it is known.
 *										   Only the node itself may say that it is a relay
 *	  'o' done   a member         a former     is_done, if this node is the author (release.c)
 *								  member
 *	  'x' release  a member       a former     its slot becomes free; its name and key stay
 *								  member
 *
 * The author signs each row (membership_row.c). ONLY APPEND to the changes. Registering a row a
 * second time has no effect.
 *
 * A new dsn also travels in the signed state of its node, with the serial of its row here, and the
 * greatest serial wins (gossip/addresses.c). The row is for nodes that join later.
 * Several members can change the role of a node at the same time. The change with the greatest
 * made_at wins, then the one of the greatest author. An author that knows of another change gives
 * its own a greater made_at, whatever its clock says.
 *
 * The signature alone does not stop a hostile member from sending a row of another member again: a
 * former dsn, for example. So a row in a stream is refused unless all of this is true
 * (rp_membership_accept, row_verify):
 *
 *	  - The stream is its author's own. Nobody passes on the rows of another author, except the
 *		donor of a join, which copies the whole table.
 *	  - Its serial is greater than all serials of its author that are stored here.
 *	  - The author is a member, and may publish this change of this subject: see above.
 *	  - The public key is the subject's, and the signature the author's.
 *	  - A name that it introduces is a valid node name, and frozen_seq is not negative.
 *	  - A role change is not dated far in the future, where no later change could replace it.
 *
 * Updates, deletes and truncates of this table are refused from everybody (apply/write/control.c).
 *
 * Slots are assigned under RP_LOCK_MEMBERS in exclusive mode, because apply and a
 * backend that serves a join may both register members.
 *
 * Called by apply, joins, the functions of sql/ that change the membership, and by leave.c and
 * evict.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/tuptable.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/snapmgr.h"

#include "p2p_buf.h"
#include "p2p_crypto.h"

#include "link/dsn_text.h"
#include "membership/member_events.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "node/identity.h"
#include "node/lifecycle/at_commit.h"
#include "node/names.h"
#include "query/catalog.h"
#include "query/published.h"
#include "support/own_lock.h"
#include "tables/replicated.h"

/* How far the clocks of honest members can be ahead, at most, when they change a role. */
#define ROLE_AHEAD_US (USECS_PER_DAY)

/* Identity and group of this node. */
typedef struct Here
{
	P2pOrigin self;
	P2pId group;
	/* status is creating or joining: no member can have signed for another yet */
	bool founding;
} Here;

/* Read the identity, group and status of this node. Needs an open catalog. */
static void
here_read(Here *here)
{
	char status[NAMEDATALEN];

	if (rp_catalog_run("SELECT node_id, epoch, group_id, status FROM replp2p.local_node",
					   SPI_OK_SELECT, NULL, 0) == 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database is not a node"),
				errhint("Call replp2p.create_group() or replp2p.join_group()."));
	rp_column_bytes(0, 1, &here->self.id, P2P_ID_SIZE);
	here->self.epoch = (uint32) DatumGetInt32(rp_column(0, 2));
	rp_column_bytes(0, 3, &here->group, P2P_ID_SIZE);
	rp_column_text(0, 4, status, sizeof(status));
	here->founding = strcmp(status, rp_node_status_name(RP_NODE_CREATING)) == 0 ||
					 strcmp(status, rp_node_status_name(RP_NODE_JOINING)) == 0;
}

/*
 * Find the public key of a member or former member. Return false if it is neither. Needs an open
 * catalog.
 */
static bool
member_key(const P2pOrigin *member, uint8 key[P2P_PUBLIC_KEY_SIZE])
{
	RpArg args[] = {
		rp_arg_bytes(&member->id, P2P_ID_SIZE),
		rp_arg_int4((int32) member->epoch),
	};

	if (rp_catalog_run("SELECT public_key FROM replp2p.members WHERE node_id = $1 AND epoch = $2",
					   SPI_OK_SELECT, args, lengthof(args)) == 0)
		return false;
	rp_column_bytes(0, 1, key, P2P_PUBLIC_KEY_SIZE);
	return true;
}

/* Refuse a row whose dsn this node would not connect by. */
static void
row_check_dsn(const RpMembershipRow *row)
{
	char detail[RP_DSN_DETAIL_SIZE];
	RpDsnFault fault = rp_dsn_check(row->dsn, detail);

	if (fault != RP_DSN_FINE)
		rp_membership_refuse(row, psprintf("Its dsn %s.%s%s", rp_dsn_fault_text(fault),
										   detail[0] != '\0' ? " " : "", detail));
}

/*
 * Check that the author may publish this change, and that the signature is valid; ERROR if not.
 * Needs an open catalog.
 */
static void
row_verify(const Here *here, const RpMembershipRow *row)
{
	uint8 message[RP_MEMBERSHIP_MESSAGE_SIZE];
	uint8 key[P2P_PUBLIC_KEY_SIZE];
	P2pId id;
	bool by_itself = p2p_origin_equal(&row->author, &row->subject);

	p2p_id_of_key(row->public_key, &id);
	if (p2p_id_compare(&id, &row->subject.id) != 0)
		rp_membership_refuse(row, "Its public key is not that of the node.");
	if (row->frozen_seq < 0)
		rp_membership_refuse(row, "It freezes the node at a negative number.");

	switch (row->change)
	{
		case RP_MEMBERSHIP_CREATE:
			/*
			 * valid while this node creates its group or copies the log from its sponsor, never in
			 * a stream
			 */
			if (!by_itself || !here->founding)
				rp_membership_refuse(row, "A group is created once, by its first node.");
			memcpy(key, row->public_key, sizeof(key));
			break;
		case RP_MEMBERSHIP_ADMIT:
			if (by_itself)
				rp_membership_refuse(row, "A node cannot admit itself.");
			if (!rp_name_is_fit(row->name))
				rp_membership_refuse(row, "Its name cannot be a node's name.");
			if (!member_key(&row->author, key))
				rp_membership_refuse(row, "Its author is not a member.");
			break;
		case RP_MEMBERSHIP_EVICT:
		case RP_MEMBERSHIP_FREEZE:
		case RP_MEMBERSHIP_GIVE:
		case RP_MEMBERSHIP_TAKE:
		case RP_MEMBERSHIP_DONE:
		case RP_MEMBERSHIP_RELEASE:
			if (by_itself)
				rp_membership_refuse(row, "A node cannot evict or freeze itself.");
			if (!member_key(&row->author, key))
				rp_membership_refuse(row, "Its author is not a member.");
			break;
		case RP_MEMBERSHIP_ROLE:
			if (row->made_at > GetCurrentTimestamp() + ROLE_AHEAD_US)
				rp_membership_refuse(row, "Its time is more than a day ahead.");
			if (!by_itself && strcmp(row->role, rp_role_name(RP_ROLE_RELAY)) == 0)
				rp_membership_refuse(row, "Only the node itself may say that it is a relay.");
			if (!member_key(&row->author, key))
				rp_membership_refuse(row, "Its author is not a member.");
			break;
		case RP_MEMBERSHIP_LEAVE:
		case RP_MEMBERSHIP_DSN:
			if (!by_itself)
				rp_membership_refuse(row, "Only the node itself may publish such a change.");
			if (!member_key(&row->author, key))
				rp_membership_refuse(row, "Its author is not a member.");
			break;
		default:
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("unknown membership change with code %d", row->change),
					errhint("Update replp2p on this node. The change is then applied "
							"automatically."));
	}
	if (!p2p_verify(P2P_MEMBERSHIP_TAG, message, rp_membership_message(&here->group, row, message),
					key, row->signature))
		rp_membership_refuse(row, "Its signature is not its author's.");
	if (row->change == RP_MEMBERSHIP_CREATE || row->change == RP_MEMBERSHIP_ADMIT ||
		row->change == RP_MEMBERSHIP_DSN)
		row_check_dsn(row);
}

void
rp_membership_accept(const RpMembershipRow *row, const P2pOrigin *stream)
{
	const char *why = rp_published_refusal(RP_MEMBERSHIP_LOG, &row->author, row->serial, stream);

	if (why != NULL)
		rp_membership_refuse(row, why);
}

/*
 * Warn if another admitted member has the same name. Both are kept. A joining node reads the
 * admissions of former members, too, before it reads that they have gone. Needs an open catalog.
 */
static void
name_warn(const RpMembershipRow *row)
{
	RpNode *node = rp_node_current();
	RpArg args[] = {
		rp_arg_name(row->name),
		rp_arg_bytes(&row->subject.id, P2P_ID_SIZE),
	};

	if (node != NULL && rp_node_status(node) == RP_NODE_JOINING)
		return;
	if (rp_catalog_run("SELECT FROM replp2p.members"
					   " WHERE node_name = $1 AND node_id <> $2 AND status = 'admitted'",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(WARNING, errcode(ERRCODE_DUPLICATE_OBJECT),
				errmsg("two members of the group are named \"%s\"", row->name),
				errdetail("They were admitted at the same time by different members."),
				errhint("Let one of them leave, and join again with another name."));
}

/*
 * Return the first free slot, or -1 if a join has copied the release of the node, too. The caller
 * has locked replp2p.members. Needs an open catalog.
 */
static int
slot_next(const RpMembershipRow *row)
{
	RpArg args[] = {rp_arg_bytes(&row->subject.id, P2P_ID_SIZE),
					rp_arg_int4((int32) row->subject.epoch)};
	int slot;

	if (rp_catalog_run("SELECT FROM replp2p.membership"
					   " WHERE change = 'x' AND subject_id = $1 AND subject_epoch = $2",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
		return -1;
	rp_catalog_run("SELECT min(slot) + 1 FROM replp2p.members"
				   " WHERE slot >= 0 AND slot + 1 NOT IN (SELECT slot FROM replp2p.members)",
				   SPI_OK_SELECT, NULL, 0);
	slot = DatumGetInt32(rp_column(0, 1));
	if (slot >= RP_MAX_MEMBERS)
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("node \"%s\" cannot be admitted: the group has %d members", row->name,
					   RP_MAX_MEMBERS),
				errdetail("A former member counts until no member needs it any more."),
				errhint("Start or evict the members that are down, and resolve displaced rows."));
	return slot;
}

/* Assign a slot and a replication origin to a node. Needs an open catalog. */
static void
member_admit(const Here *here, const RpMembershipRow *row)
{
	uint8 known_key[P2P_PUBLIC_KEY_SIZE];

	rp_own_lock(RP_LOCK_MEMBERS, RP_EXCLUSIVE);
	if (member_key(&row->subject, known_key))
		return; /* already registered, or this node itself */
	if (p2p_origin_equal(&row->subject, &here->self))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("slot 0 of replp2p.members is missing"), errhint(RP_DAMAGED_ROW_HINT));
	name_warn(row);
	rp_member_insert(slot_next(row), &row->subject, row->name, row->dsn, row->public_key);
}

/* Mark a member, or this node itself, as evicted. Needs an open catalog. */
static void
member_evict(const Here *here, const RpMembershipRow *row)
{
	RpArg args[] = {
		rp_arg_bytes(&row->subject.id, P2P_ID_SIZE),
		rp_arg_int4((int32) row->subject.epoch),
	};

	if (p2p_origin_equal(&row->subject, &here->self))
	{
		RpArg status[] = {rp_arg_text(rp_node_status_name(RP_NODE_EVICTED))};

		rp_catalog_run("UPDATE replp2p.local_node SET status = $1 WHERE status <> 'leaving'",
					   SPI_OK_UPDATE, status, 1);
	}
	else
		rp_catalog_run("UPDATE replp2p.members SET status = 'evicted'"
					   " WHERE node_id = $1 AND epoch = $2 AND status = 'admitted'",
					   SPI_OK_UPDATE, args, lengthof(args));
}

/* Register a leave or a new dsn. Needs an open catalog. */
static void
member_update(const Here *here, const RpMembershipRow *row, uint64 seq)
{
	RpArg args[] = {
		rp_arg_bytes(&row->subject.id, P2P_ID_SIZE),
		rp_arg_int4((int32) row->subject.epoch),
		rp_arg_text(row->dsn),
		rp_arg_int8(row->change == RP_MEMBERSHIP_DSN ? row->serial : (int64) seq),
	};

	if (row->change == RP_MEMBERSHIP_DSN)
		rp_catalog_run("UPDATE replp2p.members SET dsn = $3, dsn_serial = $4"
					   " WHERE node_id = $1 AND epoch = $2 AND dsn_serial < $4",
					   SPI_OK_UPDATE, args, lengthof(args));
	else if (!p2p_origin_equal(&row->subject, &here->self))
		/* our own leave is recorded in local_node.status, and the gossip worker completes it */
		rp_catalog_run("UPDATE replp2p.members SET status = 'left',"
					   " left_seq = greatest(left_seq, $4) WHERE node_id = $1 AND epoch = $2",
					   SPI_OK_UPDATE, args, lengthof(args));
}

/*
 * Register the role that the latest change gives to a node. A relay remains one, since it has no
 * tables. Needs an open catalog.
 */
static void
member_set_role(const P2pOrigin *member)
{
	RpArg args[] = {
		rp_arg_bytes(&member->id, P2P_ID_SIZE),
		rp_arg_int4((int32) member->epoch),
	};

	rp_catalog_run("UPDATE replp2p.members SET role = (SELECT role FROM replp2p.membership"
				   " WHERE change = 'r' AND subject_id = $1 AND subject_epoch = $2"
				   " ORDER BY role = 'relay' DESC, made_at DESC, author_id DESC, author_epoch DESC,"
				   " serial DESC"
				   " LIMIT 1) WHERE node_id = $1 AND epoch = $2 AND role <> 'relay'",
				   SPI_OK_UPDATE, args, lengthof(args));
}

/* Register that this node is done with a former member, or its release. Needs an open catalog. */
static void
member_release(const Here *here, const RpMembershipRow *row)
{
	RpArg args[] = {
		rp_arg_bytes(&row->subject.id, P2P_ID_SIZE),
		rp_arg_int4((int32) row->subject.epoch),
		rp_arg_int8(row->frozen_seq),
	};

	if (row->change == RP_MEMBERSHIP_DONE)
	{
		if (p2p_origin_equal(&row->author, &here->self))
			rp_catalog_run("UPDATE replp2p.members SET is_done = true, applied_seq = $3"
						   " WHERE node_id = $1 AND epoch = $2",
						   SPI_OK_UPDATE, args, lengthof(args));
		return;
	}
	/* nobody waits for a node that has left */
	if (rp_catalog_run("UPDATE replp2p.members SET released_stamp = least(released_stamp, $3)"
					   " WHERE node_id = $1 AND epoch = $2 AND (is_done OR slot < 0)",
					   SPI_OK_UPDATE, args, lengthof(args)) == 0 &&
		!rp_membership_has_left())
		rp_membership_refuse(row, "It releases a node that this node still needs.");
}

/* Verify one row and register its effect. Needs an open catalog. */
static void
row_register(const RpMembershipRow *row, uint64 seq)
{
	Here here;

	here_read(&here);
	row_verify(&here, row);
	if (row->change == RP_MEMBERSHIP_EVICT || row->change == RP_MEMBERSHIP_LEAVE ||
		row->change == RP_MEMBERSHIP_ROLE || row->change == RP_MEMBERSHIP_DSN)
		rp_own_lock(RP_LOCK_MEMBERS, RP_SHARED);
	if (row->change == RP_MEMBERSHIP_CREATE || row->change == RP_MEMBERSHIP_ADMIT)
		member_admit(&here, row);
	else if (row->change == RP_MEMBERSHIP_EVICT)
		member_evict(&here, row);
	else if (row->change == RP_MEMBERSHIP_ROLE)
		member_set_role(&row->subject);
	else if (row->change == RP_MEMBERSHIP_LEAVE || row->change == RP_MEMBERSHIP_DSN)
		member_update(&here, row, seq);
	else if (row->change == RP_MEMBERSHIP_DONE || row->change == RP_MEMBERSHIP_RELEASE)
		member_release(&here, row);
}

void
rp_membership_register(RpNode *node, const RpMembershipRow *row, uint64 seq)
{
	RpCatalog catalog;

	rp_crypto_required();
	rp_catalog_open(&catalog);
	row_register(row, seq);
	rp_catalog_close(&catalog);
	rp_membership_report(node, row);
	rp_members_changed(node);
}

void
rp_membership_row_begin(RpMembershipRow *row, RpMembershipChange change, const RpMember *member)
{
	memset(row, 0, sizeof(*row));
	row->change = change;
	row->subject = member->origin;
	strlcpy(row->name, member->name, sizeof(row->name));
	strlcpy(row->dsn, member->dsn, sizeof(row->dsn));
	memcpy(row->public_key, member->public_key, sizeof(row->public_key));
}

void
rp_membership_subject_read(RpMembershipRow *row)
{
	RpArg args[] = {rp_arg_bytes(&row->subject.id, P2P_ID_SIZE),
					rp_arg_int4((int32) row->subject.epoch)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run_in(GetLatestSnapshot(),
						  "SELECT node_name, dsn, public_key FROM replp2p.members"
						  " WHERE node_id = $1 AND epoch = $2",
						  SPI_OK_SELECT, args, lengthof(args)) == 0)
		elog(ERROR, "the subject of a membership change has never been a member");
	rp_column_name(0, 1, row->name);
	rp_column_text(0, 2, row->dsn, sizeof(row->dsn));
	rp_column_bytes(0, 3, row->public_key, P2P_PUBLIC_KEY_SIZE);
	rp_catalog_close(&catalog);
}

/*
 * Complete a row with this node as its author (serial, time, signature), insert it and register it.
 */
void
rp_membership_add(RpNode *node, const RpIdentity *identity, RpMembershipRow *row)
{
	uint8 message[RP_MEMBERSHIP_MESSAGE_SIZE];
	RpCatalog catalog;

	rp_crypto_required();
	rp_catalog_open(&catalog);
	row->author = identity->self;
	row->made_at = Max(GetCurrentTimestamp(), row->made_at);
	/* the lock on this row also orders concurrent transactions of this node that add rows */
	if (rp_catalog_run("UPDATE replp2p.local_node SET membership_serial = membership_serial + 1"
					   " RETURNING membership_serial",
					   SPI_OK_UPDATE_RETURNING, NULL, 0) != 1)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("there is no row in replp2p.local_node"), errhint(RP_DAMAGED_ROW_HINT));
	row->serial = DatumGetInt64(rp_column(0, 1));
	p2p_sign(P2P_MEMBERSHIP_TAG, message, rp_membership_message(&identity->group, row, message),
			 identity->secret_key, row->signature);
	rp_membership_insert(row);
	row_register(row, 0);
	rp_catalog_close(&catalog);
	if (node != NULL)
		rp_membership_report(node, row);
	rp_members_changed(node);
}

/* Return a time after the last change of a member's role that this node knows, or 0. */
static TimestampTz
after_last_change(const P2pOrigin *member)
{
	RpArg args[] = {
		rp_arg_bytes(&member->id, P2P_ID_SIZE),
		rp_arg_int4((int32) member->epoch),
	};
	TimestampTz after = 0;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT made_at FROM replp2p.membership WHERE change = 'r'"
					   " AND subject_id = $1 AND subject_epoch = $2 ORDER BY made_at DESC LIMIT 1",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
		after = DatumGetTimestampTz(rp_column(0, 1)) + 1;
	rp_catalog_close(&catalog);
	return after;
}

void
rp_membership_add_role(RpNode *node, const RpIdentity *identity, int slot, RpRole role)
{
	RpMembershipRow row;

	LWLockAcquire(&node->lock, LW_SHARED);
	rp_membership_row_begin(&row, RP_MEMBERSHIP_ROLE, &node->members[slot]);
	LWLockRelease(&node->lock);
	strlcpy(row.role, rp_role_name(role), sizeof(row.role));
	row.made_at = after_last_change(&row.subject);
	rp_membership_add(node, identity, &row);
}

/*
 * Return whether rp_membership_add() would succeed without waiting for another transaction. A user
 * may have called evict_node() in a transaction that stays open, and gossip must not wait for that.
 */
bool
rp_membership_is_free(void)
{
	RpCatalog catalog;
	bool is_free;

	rp_catalog_open(&catalog);
	is_free = rp_catalog_run("SELECT FROM replp2p.local_node FOR UPDATE SKIP LOCKED", SPI_OK_SELECT,
							 NULL, 0) > 0;
	rp_catalog_close(&catalog);
	return is_free;
}

bool
rp_membership_has_left(void)
{
	RpCatalog catalog;
	bool has_left;

	rp_catalog_open(&catalog);
	has_left = rp_catalog_run("SELECT FROM replp2p.membership JOIN replp2p.local_node"
							  " ON subject_id = node_id AND subject_epoch = epoch"
							  " WHERE change = 'l' LIMIT 1",
							  SPI_OK_SELECT, NULL, 0) > 0;
	rp_catalog_close(&catalog);
	return has_left;
}

/* Read the stored rows that the rest of a query selects. Needs an open catalog. */
static RpMembershipRow *
rows_read(const char *rest, const RpArg *args, int nargs, uint64 *n)
{
	TupleTableSlot *slot;
	RpMembershipRow *rows;

	*n = rp_catalog_run(
		psprintf("SELECT author_id, author_epoch, serial, change, subject_id,"
				 " subject_epoch, node_name, dsn, public_key, made_at, frozen_seq, signature,"
				 " numbers, role, invite_hash FROM replp2p.membership %s",
				 rest),
		SPI_OK_SELECT, args, nargs);
	rows = palloc_extended(*n * sizeof(RpMembershipRow) + 1, MCXT_ALLOC_HUGE);
	slot = MakeSingleTupleTableSlot(SPI_tuptable->tupdesc, &TTSOpsHeapTuple);
	for (uint64 i = 0; i < *n; i++)
	{
		ExecStoreHeapTuple(SPI_tuptable->vals[i], slot, false);
		rp_membership_row_read(slot, &rows[i]);
	}
	ExecDropSingleTupleTableSlot(slot);
	return rows;
}

bool
rp_membership_freeze_write(const RpIdentity *me, const P2pOrigin *former, StringInfo out)
{
	RpArg args[] = {
		rp_arg_bytes(&former->id, P2P_ID_SIZE),
		rp_arg_int4((int32) former->epoch),
		rp_arg_bytes(&me->self.id, P2P_ID_SIZE),
		rp_arg_int4((int32) me->self.epoch),
	};
	uint8 message[RP_MEMBERSHIP_MESSAGE_SIZE];
	RpMembershipRow *row;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	row = rows_read("WHERE change = 'f' AND subject_id = $1 AND subject_epoch = $2"
					" AND author_id = $3 AND author_epoch = $4 ORDER BY serial DESC LIMIT 1",
					args, lengthof(args), &n);
	if (n > 0)
	{
		appendBinaryStringInfo(out, (char *) message,
							   (int) rp_membership_message(&me->group, row, message));
		appendBinaryStringInfo(out, (char *) row->signature, P2P_SIGNATURE_SIZE);
	}
	rp_catalog_close(&catalog);
	return n > 0;
}

/*
 * Return whether a row can be registered yet: the nodes that it depends on must be registered.
 * Needs an open catalog.
 */
static bool
row_is_grounded(const RpMembershipRow *row)
{
	uint8 key[P2P_PUBLIC_KEY_SIZE];

	if (row->change == RP_MEMBERSHIP_CREATE)
		return true;
	if (row->change != RP_MEMBERSHIP_ADMIT && !p2p_origin_equal(&row->subject, &row->author) &&
		!member_key(&row->subject, key))
		return false;
	return member_key(&row->author, key);
}

/*
 * Register every row of a membership log that a join has copied.
 *
 * The rows are in the order of their times, but an author may have been admitted by a row that
 * comes later. So repeat passes over the rows until all are registered. The log does not contain
 * the last seqs of members that have left. The caller gets them from the sponsor.
 */
void
rp_membership_register_all(RpNode *node)
{
	RpCatalog catalog;
	RpMembershipRow *rows;
	bool *done;
	uint64 n, left;
	bool moved = true;

	rp_crypto_required();
	rp_catalog_open(&catalog);
	rows = rows_read("ORDER BY made_at", NULL, 0, &n);
	done = palloc0(n * sizeof(bool) + 1);
	for (left = n; left > 0 && moved;)
	{
		moved = false;
		for (uint64 i = 0; i < n; i++)
		{
			CHECK_FOR_INTERRUPTS();
			if (done[i] || !row_is_grounded(&rows[i]))
				continue;
			row_register(&rows[i], 0);
			done[i] = moved = true;
			left--;
		}
	}
	if (left > 0)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg(UINT64_FORMAT " membership changes were made by nodes that were never "
									 "admitted",
					   left),
				errhint("Join with an invite of another member."));
	rp_catalog_close(&catalog);
	rp_members_changed(node);
}
