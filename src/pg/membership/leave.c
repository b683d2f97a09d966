/*
 * leave.c
 *	  Decides when a leaving node may publish its leave, and when it may disconnect.
 *
 * leave_group only sets the node's status to leaving. From then on the node admits no other nodes,
 * but is otherwise a normal member. Leaving then has two phases. core/p2p_member.c explains why
 * both are necessary.
 *
 * Phase 1, rp_leave_announce(): all other members must have applied everything that this node has.
 * The steps are
 *
 *	  insert a barrier into the WAL -> capture has passed it
 *		-> the acks of all admitted members cover the captured vector of that moment
 *		-> all evictions are final here (evict.c)
 *		-> refuse writes of clients (write_refusal.c), and repeat these steps -> no transaction that
 *		began to write before is open -> insert the leave row into replp2p.membership
 *
 * If the membership changes in the meantime, this starts again with a new barrier. The leave row is
 * an ordinary transaction of this node's stream. The other members must receive everything that
 * this node wrote before it. They apply nothing that it wrote later, although some store it. All of
 * them ignore its transactions from the same seq on (core/p2p_follow.h). So clients must not write
 * then. If the last steps take longer than CLOSED_US, writes are allowed again for a while.
 *
 * Phase 2, rp_leave_may_go(): the node stays and serves its change log until all other members
 * store the log up to the leave row. The steps are
 *
 *	  insert a barrier into the WAL -> capture has passed it
 *		-> find the seq of the leave row in the own log
 *		-> the signed states of all admitted members say that they store this seq, and
 *		   everything that this node had applied at the barrier (the row may depend on it)
 *
 * The node also waits while another member is joining. That member may have copied from here, and
 * perhaps no other node can give it the part of the logs that its copy needs (gossip/pull.c).
 *
 * A member that has applied the leave row regards this node as gone, and closes its link. It still
 * answers our GOSSIP messages (exchange/exchange.c). This is how its state reaches us, and the
 * states of members to which we have no link.
 *
 * To find the seq, the own log is read backwards in growing steps, because the row is usually among
 * the last transactions. If the log no longer contains the row, the log was trimmed beyond it, so
 * all members have it.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "log/changelog.h"
#include "membership/evict.h"
#include "membership/leave.h"
#include "membership/member_states.h"
#include "membership/membership.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "tables/excluded.h"
#include "wal/barrier.h"

#include "p2p_body.h"
#include "p2p_member.h"

/* Number of transactions that the first search reads. Each further one reads 16 times as many. */
#define FIRST_LOOK 1000
#define LOOK_GROWTH 16

#define NO_COLUMN UINT32_MAX

/*
 * Longest time for which writes are refused before the leave row is there, and the pause before the
 * next attempt.
 */
#define CLOSED_US INT64CONST(10000000)
#define OPEN_US INT64CONST(50000000)

/* Hint for errors about the own log, which may be temporary. */
#define UNREADABLE_HINT \
	"This is retried automatically. If the log cannot be repaired, replp2p.leave_group(force => " \
	"true) leaves without it. What the other members do not have yet is then only in this " \
	"database."

struct RpLeave
{
	RpNode *node;
	const RpIdentity *me;
	RpHandOver hand_over;
	XLogRecPtr barrier; /* Invalid = not set yet */
	bool looked;        /* capture has passed the barrier */
	P2pVector had;      /* captured vector there; covers the leave row's deps */

	/* phase 1 */
	uint64 generation;     /* loaded_generation at the barrier */
	TimestampTz closed_at; /* since when writes are refused; 0 = they are not */
	int64 change_us;       /* monotonic; when that ends, or may begin */

	/* phase 2 */
	bool seq_known;
	uint64 seq; /* seq of the leave row; 0 = all members have it */
};

/* Numbers of replp2p.membership and its columns in the current batch body. */
typedef struct LeaveColumns
{
	bool known;
	uint32 relno;
	uint32 change;
	uint32 subject;
} LeaveColumns;

static bool barrier_is_passed(RpLeave *leave);
static bool members_satisfy(const RpLeave *leave,
							bool (*condition)(const RpLeave *leave, const P2pNodeState *state));
static bool state_has_applied(const RpLeave *leave, const P2pNodeState *state);
static bool state_has_leave(const RpLeave *leave, const P2pNodeState *state);
static void writes_refuse(RpLeave *leave, bool refuse);
static bool may_be_replicated(Oid relation);
static bool leave_row_insert(RpLeave *leave);
static uint64 find_leave_seq(RpNode *node, const RpIdentity *me);
static uint64 log_search(const RpIdentity *me, RpLogReader *reader, uint64 last_seq);
static uint64 batch_search(const RpIdentity *me, RpLogReader *reader, const P2pBatch *batch);
static void find_columns(const P2pRelation *relation, LeaveColumns *columns);
static bool is_leave_row(const RpIdentity *me, const P2pBodyReader *body, const P2pItem *item,
						 const LeaveColumns *columns);

RpLeave *
rp_leave_make(RpNode *node, const RpIdentity *me, RpHandOver hand_over)
{
	RpLeave *leave = palloc0(sizeof(RpLeave));

	leave->node = node;
	leave->me = me;
	leave->hand_over = hand_over;
	return leave;
}

void
rp_leave_announce(RpLeave *leave)
{
	RpNode *node = leave->node;
	uint64 loaded;
	bool is_final;

	Assert(rp_worker_is(RP_WORKER_GOSSIP) && !IsTransactionState());
	LWLockAcquire(&node->lock, LW_SHARED);
	loaded = node->loaded_generation;
	is_final =
		rp_evictions_are_final(node) && pg_atomic_read_u64(&node->wanted_generation) == loaded;
	LWLockRelease(&node->lock);
	if (loaded != leave->generation)
	{
		leave->generation = loaded;
		leave->barrier = InvalidXLogRecPtr;
	}
	if (barrier_is_passed(leave) && is_final && members_satisfy(leave, state_has_applied))
	{
		if (leave->closed_at == 0 && rp_monotonic_us() >= leave->change_us)
			writes_refuse(leave, true);
		else if (leave->closed_at != 0 && leave_row_insert(leave))
		{
			leave->barrier = InvalidXLogRecPtr;
			return;
		}
	}
	if (leave->closed_at != 0 && rp_monotonic_us() >= leave->change_us)
		writes_refuse(leave, false);
}

/* Begin to refuse writes of clients, or allow them again because something else takes too long. */
static void
writes_refuse(RpLeave *leave, bool refuse)
{
	pg_atomic_write_u32(&leave->node->leaves, refuse);
	pg_memory_barrier();
	leave->closed_at = refuse ? GetCurrentTimestamp() : 0;
	leave->change_us = rp_monotonic_us() + (refuse ? CLOSED_US : OPEN_US);
	leave->barrier = InvalidXLogRecPtr;
	if (!refuse)
		ereport(LOG,
				errmsg("this node cannot leave its replp2p group yet, and accepts writes again"),
				errdetail("A member does not answer, or a transaction that has written is still "
						  "open."),
				errhint("End such transactions, prepared ones included. "
						"replp2p.health() names the oldest one."));
}

/* A transaction holds a table lock from the start of its first writing statement. */
int
rp_leave_writer(TimestampTz began_before)
{
	RpArg args[] = {rp_arg_time(began_before), rp_arg_oid(MyDatabaseId)};
	RpCatalog catalog;
	int pid = 0;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT l.relation, coalesce(l.pid, -1)"
		" FROM pg_catalog.pg_locks l LEFT JOIN pg_catalog.pg_stat_activity a USING (pid)"
		" WHERE l.locktype = 'relation' AND l.database = $2 AND l.relation >= 16384 AND l.granted"
		" AND l.mode IN ('RowExclusiveLock', 'ShareRowExclusiveLock', 'ExclusiveLock',"
		" 'AccessExclusiveLock')"
		/* a prepared transaction has no start, nor has a session without track_activities */
		" AND (a.backend_type ^@ 'replp2p ' OR a.xact_start > $1) IS NOT TRUE"
		" ORDER BY a.xact_start NULLS FIRST",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n && pid == 0; i++)
	{
		if (may_be_replicated(DatumGetObjectId(rp_column(i, 1))))
			pid = DatumGetInt32(rp_column(i, 2));
	}
	rp_catalog_close(&catalog);
	return pid;
}

/* Return whether writes to a relation can be sent. Its creation need not have committed yet. */
static bool
may_be_replicated(Oid relation)
{
	Relation classes = table_open(RelationRelationId, AccessShareLock);
	bool is_table = false;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_class_oid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(relation));
	scan = systable_beginscan(classes, ClassOidIndexId, true, SnapshotAny, 1, &key);
	while (!is_table && HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_class class = (Form_pg_class) GETSTRUCT(tuple);

		is_table =
			class->relpersistence == RELPERSISTENCE_PERMANENT &&
			(class->relkind == RELKIND_RELATION || class->relkind == RELKIND_PARTITIONED_TABLE);
	}
	systable_endscan(scan);
	table_close(classes, AccessShareLock);
	return is_table && !rp_table_is_excluded(relation);
}

/*
 * Insert a barrier if there is none, and return whether capture has passed it. leave->had is then
 * what this node had at the barrier.
 */
static bool
barrier_is_passed(RpLeave *leave)
{
	RpNode *node = leave->node;

	if (XLogRecPtrIsInvalid(leave->barrier))
	{
		leave->barrier = rp_barrier_insert();
		leave->looked = false;
	}
	if (rp_captured_lsn(node) < leave->barrier)
	{
		rp_worker_wake(node, RP_WORKER_CAPTURE);
		return false;
	}
	if (!leave->looked)
	{
		rp_vector_captured(node, &leave->had);
		ereport(LOG,
				errmsg("this node is leaving its replp2p group: waiting until all members have "
					   "applied its changes"));
	}
	leave->looked = true;
	return true;
}

/*
 * Return whether a condition holds for the states of all admitted members. It does not hold for a
 * member without a known state.
 */
static bool
members_satisfy(const RpLeave *leave,
				bool (*condition)(const RpLeave *leave, const P2pNodeState *state))
{
	RpNode *node = leave->node;
	int nmembers;

	LWLockAcquire(&node->lock, LW_SHARED);
	nmembers = node->nmembers;
	LWLockRelease(&node->lock);
	for (int slot = RP_SELF + 1; slot < nmembers; slot++)
	{
		uint8 memory[P2P_STATE_MAX_SIZE];
		P2pNodeState state;
		bool counts;

		LWLockAcquire(&node->lock, LW_SHARED);
		counts = node->members[slot].status == RP_MEMBER_ADMITTED;
		LWLockRelease(&node->lock);
		if (counts && (!rp_state_read(node, slot, memory, &state) || !condition(leave, &state)))
			return false;
	}
	return true;
}

/* Condition of phase 1: the member has applied everything that this node had. */
static bool
state_has_applied(const RpLeave *leave, const P2pNodeState *state)
{
	return p2p_member_has_met(&state->ack, &leave->had);
}

/*
 * Condition of phase 2: the member has the leave row and its deps, and is not joining. A member
 * that has applied the row may have released a former member since then. Its vectors do not name
 * that one.
 */
static bool
state_has_leave(const RpLeave *leave, const P2pNodeState *state)
{
	return state->phase != P2P_PHASE_JOINING &&
		   (p2p_vector_get(&state->ack, &leave->me->self) >= leave->seq ||
			p2p_member_has_leave(&state->stored, &leave->me->self, leave->seq, &leave->had));
}

/*
 * Insert the leave row. Return false if a user's transaction that changes the membership, or has
 * written, is still open.
 */
static bool
leave_row_insert(RpLeave *leave)
{
	const RpMember *self = &leave->node->members[RP_SELF];
	RpMembershipRow row;
	bool is_free;

	Assert(pg_atomic_read_u32(&leave->node->leaves) != 0);
	memset(&row, 0, sizeof(row));
	row.change = RP_MEMBERSHIP_LEAVE;
	row.subject = leave->me->self;
	LWLockAcquire(&leave->node->lock, LW_SHARED);
	strlcpy(row.name, self->name, sizeof(row.name));
	strlcpy(row.dsn, self->dsn, sizeof(row.dsn));
	memcpy(row.public_key, self->public_key, sizeof(row.public_key));
	LWLockRelease(&leave->node->lock);

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	is_free = rp_leave_writer(leave->closed_at) == 0 && rp_membership_is_free();
	if (is_free)
	{
		RP_CRASH_POINT("leave_before_row");
		leave->hand_over(leave->node, leave->me);
		rp_membership_add(leave->node, leave->me, &row);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
	if (is_free)
		RP_CRASH_POINT("leave_after_row");
	return is_free;
}

bool
rp_leave_may_go(RpLeave *leave)
{
	if (!barrier_is_passed(leave))
		return false;
	if (!leave->seq_known)
		leave->seq = find_leave_seq(leave->node, leave->me);
	leave->seq_known = true;
	return members_satisfy(leave, state_has_leave);
}

/* Return the seq of the transaction with our leave row; 0 if the log no longer contains it. */
static uint64
find_leave_seq(RpNode *node, const RpIdentity *me)
{
	RpLogReader *reader = rp_log_open_reader(MyDatabaseId, &me->self);
	uint64 found = 0;
	uint64 back = FIRST_LOOK;
	uint64 head = rp_origin_progress(node, RP_SELF).stored_seq;

	while (found == 0 && head > 0)
	{
		/* The reader cannot seek to a seq before the oldest one: then read the whole log. */
		bool whole = back >= head || !rp_log_seek(reader, head - back, 0, false);

		if (whole && !rp_log_seek(reader, 0, 0, true))
			break;
		found = log_search(me, reader, head);
		if (whole)
			break;
		back *= LOOK_GROWTH;
	}
	rp_log_close_reader(reader);
	return found;
}

/* Read from the current position to last_seq. Return the seq of the leave row, or 0. */
static uint64
log_search(const RpIdentity *me, RpLogReader *reader, uint64 last_seq)
{
	P2pBlock bytes;
	P2pBatch batch;
	P2pStatus status;
	uint64 found = 0;

	while (found == 0 && (status = rp_log_read(reader, last_seq, &bytes, &batch)) != P2P_END)
	{
		CHECK_FOR_INTERRUPTS();
		if (status != P2P_OK)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("could not read the change log of this node: %s",
						   p2p_status_text(status)),
					errhint(UNREADABLE_HINT));
		found = batch_search(me, reader, &batch);
	}
	return found;
}

/* Return the seq of the leave row if it is in this batch, or 0. */
static uint64
batch_search(const RpIdentity *me, RpLogReader *reader, const P2pBatch *batch)
{
	LeaveColumns columns = {0};
	P2pBodyReader body;
	P2pItem item;
	P2pBlock bytes;
	void *memory;
	uint64 found = 0;

	if (rp_log_unpack(reader, batch, &bytes) != P2P_OK)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("a batch in the change log of this node is damaged"),
				errhint(UNREADABLE_HINT));
	memory = palloc(p2p_body_reader_memory());
	p2p_body_reader_init(&body, memory, bytes.bytes, bytes.length, &batch->deps);
	while (found == 0 && p2p_body_next(&body, &item) == P2P_OK)
	{
		if (item.tag == P2P_TAG_RELATION)
			find_columns(&item.relation, &columns);
		else if (item.tag == P2P_TAG_INSERT && is_leave_row(me, &body, &item, &columns))
			found = body.last_seq;
	}
	pfree(memory);
	return found;
}

/* If relation is replp2p.membership, record its number and columns. */
static void
find_columns(const P2pRelation *relation, LeaveColumns *columns)
{
	if (strcmp(relation->schema, RP_SCHEMA) != 0 || strcmp(relation->name, "membership") != 0)
		return;
	columns->known = true;
	columns->relno = relation->relno;
	columns->change = NO_COLUMN;
	columns->subject = NO_COLUMN;
	for (uint32 i = 0; i < relation->ncolumns; i++)
	{
		if (strcmp(relation->columns[i].name, "change") == 0)
			columns->change = i;
		else if (strcmp(relation->columns[i].name, "subject_id") == 0)
			columns->subject = i;
	}
}

/* Return whether this insert is our leave row. */
static bool
is_leave_row(const RpIdentity *me, const P2pBodyReader *body, const P2pItem *item,
			 const LeaveColumns *columns)
{
	const P2pValue *change;
	const P2pValue *subject;

	if (!columns->known || item->relno != columns->relno || columns->change >= item->ncolumns ||
		columns->subject >= item->ncolumns)
		return false;
	change = &body->new_values[columns->change];
	subject = &body->new_values[columns->subject];
	return change->length == 1 && change->data[0] == (uint8) RP_MEMBERSHIP_LEAVE &&
		   subject->kind == P2P_VALUE_BINARY && subject->length == P2P_ID_SIZE &&
		   memcmp(subject->data, &me->self.id, P2P_ID_SIZE) == 0;
}
