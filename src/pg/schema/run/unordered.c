/*
 * unordered.c
 *	  Applies the commands that are no schema changes: setval(), REFRESH, and lists of replicas.
 *
 * They travel as rows of replp2p.schema_log, but can be concurrent with a schema change. So each
 * finds its relation as a late row finds its table (late_rows/translate.c): renames and new owners
 * are followed, and a command for a dropped relation is discarded. The origin has checked the
 * rights of the caller. So nothing here depends on a role or a name, and nothing stops apply.
 *
 *	  setval()	only moves the sequence forward, so the greatest value wins in any order
 *	  REFRESH	is left to a process of its own (pending.c)
 *	  a list	replaces the former list. Its writer had the turn, so lists have one order
 *
 * Called by receive.c.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "commands/defrem.h"
#include "commands/seclabel.h"
#include "storage/lmgr.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"

#include "query/pinned_name.h"
#include "schema/late_rows/translate.h"
#include "schema/run/pending.h"
#include "schema/run/unordered.h"
#include "sequences/divide.h"
#include "sequences/first_ids.h"
#include "support/own_lock.h"

static Oid relation_find(const RpApplyTransaction *txn, const RpSchemaEntry *entry, char relkind,
						 LOCKMODE lock);
static void list_set(Oid table, SecLabelStmt *label);

void
rp_unordered_apply(const RpApplyTransaction *txn, RpSchemaEntry *entry)
{
	Node *statement = entry->raw->stmt;
	P2pSequence sequence;
	Oid relation;

	switch (entry->kind)
	{
		case RP_COMMAND_RAISE:
			/* the text is ALTER SEQUENCE ... RESTART, which would need a strong lock */
			relation = relation_find(txn, entry, RELKIND_SEQUENCE, RowExclusiveLock);
			/* a concurrent command may have reversed it */
			if (rp_sequence_read(relation, &sequence) && sequence.increment > 0)
			{
				int64 value = defGetInt64(linitial(castNode(AlterSeqStmt, statement)->options));

				rp_first_ids_pass(relation, value);
				rp_sequence_raise(relation, value);
			}
			break;
		case RP_COMMAND_REFRESH:
			/* an earlier refresh may have locked the view */
			entry->to_build = relation_find(txn, entry, RELKIND_MATVIEW, NoLock);
			if (OidIsValid(entry->to_build))
				rp_pending_refresh(entry);
			break;
		case RP_COMMAND_LIST:
			relation = relation_find(txn, entry, RELKIND_RELATION, ShareUpdateExclusiveLock);
			if (OidIsValid(relation))
				list_set(relation, castNode(SecLabelStmt, statement));
			break;
		case RP_COMMAND_OTHER:
		case RP_COMMAND_ORDERED:
			pg_unreachable();
	}
}

/* Find and lock the relation of a command. Returns InvalidOid if this node has none. */
static Oid
relation_find(const RpApplyTransaction *txn, const RpSchemaEntry *entry, char relkind,
			  LOCKMODE lock)
{
	P2pRelation described = {0};
	Oid found;
	Oid before;

	strlcpy(described.schema, entry->relation_schema, sizeof(described.schema));
	strlcpy(described.name, entry->relation_name, sizeof(described.name));
	strlcpy(described.owner, entry->owner, sizeof(described.owner));
	found = rp_translate_table(&described, &txn->slot_version, txn->deps);
	do
	{
		before = found;
		if (!OidIsValid(found)) /* a client may be just committing its new name */
			rp_own_lock_await(RP_LOCK_SCHEMA);
		else if (lock != NoLock)
			LockRelationOid(found, lock);
		AcceptInvalidationMessages();
		found = rp_translate_table(&described, &txn->slot_version, txn->deps);
	} while (found != before);
	if (get_rel_relkind(found) == relkind)
		return found;
	ereport(LOG,
			errmsg("discarding a command of another node, because \"%s.%s\" is gone or has another "
				   "owner here",
				   described.schema, described.name),
			errdetail("The command is: %s", entry->command));
	return InvalidOid;
}

static void
list_set(Oid table, SecLabelStmt *label)
{
	(void) rp_name_pin(table);
	label->objtype = OBJECT_TABLE;
	label->object = (Node *) list_make2(makeString(get_namespace_name(get_rel_namespace(table))),
										makeString(get_rel_name(table)));
	(void) ExecSecLabelStmt(label);
}
