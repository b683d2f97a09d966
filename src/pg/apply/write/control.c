/*
 * control.c
 *	  What apply does with each kind of control message.
 *
 * A control message is a row that a node inserts into one of our own replicated tables. It travels
 * like the rows of users, so it arrives exactly once, and in causal order with them. For example,
 * "ALTER TABLE items ADD note text" on node A inserts a row into replp2p.schema_log. Node B stores
 * that row, closes its open tables, and runs the command. The next change of A then finds the new
 * column.
 *
 * To add a kind, extend RpControlKind (tables/replicated.h) and the table `rules` below.
 *
 * change.c: control_apply() runs the steps.
 */
#include "postgres.h"

#include "apply/write/column_values.h"
#include "apply/write/control.h"
#include "apply/write/notifications.h"
#include "conflict/handlers_catalog.h"
#include "membership/membership.h"
#include "query/published.h"
#include "schema/closure/confirm.h"
#include "schema/exemptions.h"
#include "schema/run/receive.h"
#include "schema/turn/turn_log.h"
#include "sequences/created.h"
#include "sequences/fill.h"
#include "sequences/led.h"
#include "sequences/marks.h"
#include "wal/barrier.h"

static void membership_check(const RpApplyTransaction *txn, TupleTableSlot *row);
static void membership_receive(RpApplyTransaction *txn, TupleTableSlot *row);
static void handler_change_carry_out(RpApplyTransaction *txn, TupleTableSlot *row);
static void schema_change_carry_out(RpApplyTransaction *txn, TupleTableSlot *row);
static void turn_receive(RpApplyTransaction *txn, TupleTableSlot *row);
static void closure_receive(RpApplyTransaction *txn, TupleTableSlot *row);
static void mark_receive(RpApplyTransaction *txn, TupleTableSlot *row);
static void notification_receive(RpApplyTransaction *txn, TupleTableSlot *row);

static const RpControlRules rules[RP_CONTROL_KINDS] = {
	[RP_CONTROL_MEMBERSHIP] = {.is_stored = true,
							   .needs_own_commit = true,
							   .check = membership_check,
							   .receive = membership_receive},
	[RP_CONTROL_HANDLER_CHANGE] = {.is_stored = true,
								   .needs_own_commit = true,
								   .check = rp_handlers_accept,
								   .carry_out = handler_change_carry_out},
	/* schema/run/receive.c checks the command when it runs it */
	[RP_CONTROL_SCHEMA_CHANGE] = {.is_stored = true,
								  .needs_own_commit = true,
								  .carry_out = schema_change_carry_out},
	[RP_CONTROL_TURN] = {.is_stored = true, .needs_own_commit = true, .receive = turn_receive},
	[RP_CONTROL_CLOSURE] = {.needs_own_commit = true, .receive = closure_receive},
	/* commit_group.c applies the marks of a commit group after all its rows */
	[RP_CONTROL_MARK] = {.receive = mark_receive},
	[RP_CONTROL_NOTIFICATION] = {.receive = notification_receive},
	[RP_CONTROL_EXEMPTION] = {.needs_own_commit = true, .receive = rp_exemption_receive},
};

const RpControlRules *
rp_control_rules(RpControlKind kind)
{
	Assert(kind != RP_CONTROL_NONE && kind < RP_CONTROL_KINDS);
	return &rules[kind];
}

void
rp_control_table_refuse(const RpRelationMap *map)
{
	if (map->control != RP_CONTROL_NONE)
		ereport(ERROR, errcode(RP_REFUSED_CHANGE),
				errmsg("no other node may change or delete rows of table \"%s.%s\"",
					   map->remote.schema, map->remote.name),
				errhint(RP_SENDER_HINT));
}

static void
membership_check(const RpApplyTransaction *txn, TupleTableSlot *row)
{
	RpMembershipRow change;

	rp_membership_row_read(row, &change);
	rp_membership_accept(&change, &txn->version.dot.origin);
}

static void
membership_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	RpMembershipRow change;

	rp_membership_row_read(row, &change);
	rp_membership_register(txn->node, &change, txn->slot_version.seq);
	txn->membership_changed = true;
}

static void
handler_change_carry_out(RpApplyTransaction *txn, TupleTableSlot *row)
{
	/*
	 * Local handler changes that committed before our floor note need their versions first. Later
	 * ones get greater stamps.
	 */
	rp_barrier(txn->node, 0);
	rp_handlers_register(txn, row);
}

static void
schema_change_carry_out(RpApplyTransaction *txn, TupleTableSlot *row)
{
	rp_schema_receive(txn, row);
	txn->schema_changed = txn->is_migration = true;
	rp_column_values_expect();
}

static void
turn_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	rp_turns_received();
}

static void
closure_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	rp_closure_receive(txn->node, txn->slot_version.slot, row);
}

/*
 * The table of marks also carries other messages about sequences. Each function knows its own.
 */
static void
mark_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	if (!rp_fill_receive(txn, row) && !rp_created_receive(row) &&
		!rp_led_receive(txn->node, txn->slot_version.slot, row))
		rp_mark_receive(row);
}

static void
notification_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	rp_notification_receive(row);
}
