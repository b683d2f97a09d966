/*
 * restore.c
 *	  Lets a group begin again with the tables of one restored node.
 *
 * For example, a DELETE at 10:05 has emptied the table orders on berlin, oslo and lisbon. The user
 * restores berlin to 10:00, and calls restore_group() there. A worker (steps.c) then does this:
 *
 *	  1  In one transaction, berlin leaves the group. rp_restore_prepare() lists oslo and lisbon in
 *		 replp2p.awaited_members. The caller saves the group's name and id in replp2p.rejoining.
 *	  2  The replication slot and the files of the former node are removed.
 *	  3  rp_restore_create() creates the group again, with berlin as its only member.
 *
 * oslo and lisbon are no members now. Each awaited member can join once, by rejoin()
 * (join/admission/successor.c), and gets the rows of berlin. prepare_upgrade() also takes step 1,
 * on the last node that has tables.
 *
 * berlin keeps its key and the id of the group, so that the other nodes can still authenticate it.
 * But an origin is a node id and an epoch, and berlin replaces its epoch 1 by a random one, such as
 * 70413. So no vector, token or batch from before fits the restored group. No transaction from
 * before is applied or published here, whichever node still has it: the DELETE does not return.
 *
 * Versions mean nothing in the restored group. So handlers and merges are set again, as those of a
 * dump are, and rows that had lost against others go to the conflict history. Placements name their
 * nodes, and stay as they are.
 *
 * If the group had a leader at 10:00, the restored group has one from its start. berlin is its only
 * voter, and the others become voters when they have joined. The file "terms" is as old as the base
 * backup. So the table replp2p.leader_mode tells whether there was a leader.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"

#include "membership/membership.h"
#include "membership/setup.h"
#include "node/key_copy.h"
#include "node/progress/leadership.h"
#include "node/status/faults.h"
#include "query/catalog.h"
#include "rejoin/restore.h"
#include "schema/exemptions.h"
#include "sequences/numbers.h"
#include "support/random.h"

void
rp_restore_prepare(void)
{
	if (rp_catalog_execute("SELECT FROM replp2p.local_node n, replp2p.members m"
						   " WHERE slot = 0 AND (m.role = 'relay' OR n.status = 'joining'"
						   " OR EXISTS (SELECT FROM replp2p.join_tables))",
						   SPI_OK_SELECT, NULL, 0) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot restore the group from a node that does not have its tables"),
				errhint(
					"Call replp2p.restore_group() on a node that is neither a relay nor joining."));
	(void) rp_catalog_execute("DELETE FROM replp2p.awaited_members", SPI_OK_DELETE, NULL, 0);
	(void) rp_catalog_execute("INSERT INTO replp2p.awaited_members SELECT public_key, node_name"
							  " FROM replp2p.members WHERE slot > 0 AND status = 'admitted'",
							  SPI_OK_INSERT, NULL, 0);
	(void)
		rp_catalog_execute("INSERT INTO replp2p.restored_settings"
						   " SELECT * FROM replp2p.get_dumped_settings() WHERE kind <> 'placement'",
						   SPI_OK_INSERT, NULL, 0);
	(void) rp_catalog_execute(
		"INSERT INTO replp2p.conflict_history"
		" (relation, key, local_row, conflict_type, resolution, message, unsent)"
		" SELECT *, 'replaced', 'apply_remote', 'it was not in its table at the restore', ''"
		" FROM (SELECT relation, key, d.row FROM replp2p.displaced d UNION ALL"
		"  SELECT relation, key, s.row FROM replp2p.siblings s WHERE NOT is_winner) losers",
		SPI_OK_INSERT, NULL, 0);
}

/*
 * Make a new node id and key for the same group, because pg_upgrade has not kept the key. The other
 * nodes cannot authenticate this node then, and need invites.
 */
static void
identity_replace(RpIdentity *me)
{
	RpCatalog catalog;
	P2pId group;

	rp_catalog_open(&catalog);
	(void) rp_catalog_run("SELECT group_id FROM replp2p.rejoining", SPI_OK_SELECT, NULL, 0);
	rp_column_bytes(0, 1, &group, P2P_ID_SIZE);
	rp_catalog_close(&catalog);
	rp_identity_make(&group, me);
}

void
rp_restore_create(const char *name, const char *dsn)
{
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	RpNewNode node = {me,
					  name,
					  dsn,
					  rp_catalog_text("SELECT group_name::text FROM replp2p.rejoining", NULL, 0),
					  RP_NODE_CREATING,
					  RP_ROLE_PEER};
	RpMembershipRow row = {RP_MEMBERSHIP_CREATE};

	rp_crypto_required();
	rp_setup_begin();
	if (!rp_key_copy_find(me))
		identity_replace(me);
	rp_random(&me->self.epoch, sizeof(me->self.epoch));
	/* 0 means no origin, and 1 is the epoch of a new node; the shift makes it fit an SQL integer */
	me->self.epoch = (me->self.epoch >> 2) + 2;
	rp_setup_insert(&node);
	row.subject = me->self;
	strlcpy(row.name, name, sizeof(row.name));
	strlcpy(row.dsn, dsn, sizeof(row.dsn));
	memcpy(row.public_key, me->public_key, sizeof(row.public_key));
	rp_membership_add(NULL, me, &row);
	rp_exemptions_begin();
	if (rp_catalog_has_row("leader_mode"))
		rp_terms_begin(MyDatabaseId, &me->self);

	/*
	 * When the node left, its sequences got the user's definitions back, and skipped the values in
	 * the tables (rp_sequences_restore). So they need not skip these again.
	 *
	 * If other members are expected back, divide all sequences now. Otherwise this is a group of
	 * one, which leaves them undivided until its first admission (sequences/first_join.c).
	 */
	if (rp_catalog_has_row("awaited_members"))
		rp_numbers_use(/* after_rows */ false);
	else
		rp_numbers_begin();
}

void
rp_restore_follow_leader(RpNode *node, bool may_be_updated)
{
	static bool has_table = true; /* the SQL objects of 0.1.0 lack it */
	static int stored = -1;       /* has_leader, once this process has stored it */
	MemoryContext caller = CurrentMemoryContext;
	bool has_leader = rp_election(node).state != P2P_ELECTION_FREE;

	if (has_table ? stored == has_leader : !may_be_updated)
		return;
	/* the files of a restored node must not overrule its tables */
	if (pg_atomic_read_u32(&node->checked_by) == 0 || rp_node_faults(node) != 0 ||
		node->leadership->is_damaged)
		return;
	StartTransactionCommand();
	has_table = OidIsValid(rp_catalog_table("leader_mode"));
	if (has_table && has_leader && !rp_catalog_has_row("leader_mode"))
		(void) rp_catalog_execute("INSERT INTO replp2p.leader_mode VALUES (now())", SPI_OK_INSERT,
								  NULL, 0);
	else if (!has_leader && rp_catalog_has_row("leader_mode"))
		(void) rp_catalog_execute("DELETE FROM replp2p.leader_mode", SPI_OK_DELETE, NULL, 0);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	stored = has_leader;
}
